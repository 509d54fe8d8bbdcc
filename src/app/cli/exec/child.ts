import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { reasonOf } from '../../../base/file-error.ts';
import type { Environment } from '../../../input/files/variables.ts';
import { CommandFailure, type Terminal } from '../terminal/output.ts';
import { batchCommand } from './batch-file.ts';

/** How long the processes that a command leaves behind have between SIGTERM and SIGKILL. */
const LEFTOVER_GRACE_MS = 1_000;
const LEFTOVER_POLL_MS = 20;
/** The exit codes that shells use. */
const NOT_FOUND = 127;
const NOT_EXECUTABLE = 126;
/** A terminal sends these to all its foreground processes. Test runners skip their clean-up if they get one twice. */
const KEYBOARD_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGBREAK'];

/** An exit code, or the signal that ended a process. */
export type Ending = number | NodeJS.Signals;

export interface Child {
  signal(signal: NodeJS.Signals): void;
  /** Rejects with CommandFailure if the command cannot be started. */
  readonly ended: Promise<Ending>;
}

/**
 * Starts a command with our standard streams. It gets a process group of its own, which ends with it, except at a terminal: Node can
 * only create a group by starting a session, which would take the terminal away from debuggers and password prompts.
 */
export function startChild(
  words: readonly string[],
  env: Environment,
  { typed }: Pick<Terminal, 'typed'>,
): Child {
  const isWindows = process.platform === 'win32';
  const hasGroup = !isWindows && typed !== true;
  /** The argument for `kill`, while there is something to signal. */
  let target: number | undefined;
  const run = async (): Promise<Ending> => {
    const batch = isWindows ? batchCommand(words, env) : undefined;
    const [program = '', ...args] = batch ?? words;
    const child = spawn(program, args, {
      env,
      stdio: 'inherit',
      detached: hasGroup,
      windowsVerbatimArguments: batch !== undefined,
    });
    if (child.pid === undefined) throw (await once(child, 'error'))[0];
    target = hasGroup ? -child.pid : child.pid;
    // On Windows, Node's job object does this.
    const watchdog = isWindows ? undefined : killWhenWeDie(target);
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    if (hasGroup) await endGroup(target);
    target = undefined;
    if (watchdog?.pid !== undefined && watchdog.kill('SIGKILL')) await once(watchdog, 'exit');
    return code ?? signal;
  };
  return {
    signal(signal) {
      if (target !== undefined && (hasGroup || !KEYBOARD_SIGNALS.includes(signal))) send(target, signal);
    },
    ended: run().catch((error: unknown) => {
      const { code } = error as NodeJS.ErrnoException;
      const isMissing = words[0] === '' || code === 'ENOENT';
      const reason = code === 'EACCES' ? 'it is not an executable file' : reasonOf(error);
      throw new CommandFailure(isMissing ? NOT_FOUND : NOT_EXECUTABLE, [
        `cannot run '${words[0] ?? ''}': ${isMissing ? 'command not found' : reason}`,
      ]);
    }),
  };
}

/** The shell's input closes however this process ends, even by SIGKILL. */
function killWhenWeDie(target: number): ChildProcess {
  const script = `read -r line; kill -s KILL -- ${target}`;
  const shell = spawn('/bin/sh', ['-c', script], {
    env: {},
    stdio: ['pipe', 'ignore', 'ignore'],
    detached: true,
  });
  // An image without a shell can still run its command.
  return shell.on('error', () => undefined);
}

async function endGroup(group: number): Promise<void> {
  if (!send(group, 'SIGTERM')) return;
  for (let waitedMs = 0; waitedMs < LEFTOVER_GRACE_MS; waitedMs += LEFTOVER_POLL_MS) {
    await sleep(LEFTOVER_POLL_MS);
    if (!send(group, 0)) return;
  }
  send(group, 'SIGKILL');
}

/** False if there is no such process any more. */
function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    return false;
  }
}
