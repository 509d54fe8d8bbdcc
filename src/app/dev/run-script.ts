import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.js';
import type { Log } from '../../base/log.js';
import { within } from '../../base/within.js';
import type { Environment } from '../../input/files/variables.js';
import { scriptCommand } from './script-command.js';

/** A longer line of a script's output is logged in pieces. */
const LINE_CHARS_MAX = 16_384;
/** How long to wait for the end of a script's output after its exit. A process that it left running keeps the pipes open. */
const OUTPUT_WAIT_MS = 1_000;

export interface ScriptOptions {
  readonly environment: Environment;
  readonly timeoutSeconds: number;
  /** Aborted when the broker stops. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/** Runs a script in its own folder and logs its output. Rejects with the reason unless it exits with 0. */
export async function runScript(path: string, options: ScriptOptions): Promise<void> {
  const { environment, timeoutSeconds, signal, clock, log } = options;
  const [program, ...args] = scriptCommand(path, environment['PATH'] ?? '');
  const child = spawn(program, args, {
    cwd: dirname(path),
    env: environment,
    stdio: ['ignore', 'pipe', 'pipe'],
    // Its own process group, so that the commands it runs can be ended with it.
    detached: process.platform !== 'win32',
  });
  for (const output of [child.stdout, child.stderr]) logLines(output, log);
  const closed = new Promise((resolve) => child.once('close', resolve));
  let failure: string | undefined;
  const timer = clock.after(timeoutSeconds * 1000, () => {
    failure = `it was stopped after ${timeoutSeconds} s. Raise INIT_SCRIPTS_TIMEOUT_SECONDS if it needs longer`;
    kill(child);
  });
  const abort = (): void => kill(child);
  signal.addEventListener('abort', abort);
  try {
    await once(child, 'exit');
  } catch (cause) {
    throw new Error(`its interpreter ${program} cannot be started (${String(cause)}). Install it`, { cause });
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', abort);
  }
  await within(clock, OUTPUT_WAIT_MS, closed);
  if (child.exitCode !== 0)
    throw new Error(failure ?? `it exited with ${child.exitCode ?? child.signalCode}`);
}

function kill(child: ChildProcess): void {
  try {
    if (child.pid !== undefined) process.kill(-child.pid, 'SIGKILL');
  } catch {
    // Windows has no process groups.
    child.kill('SIGKILL');
  }
}

function logLines(output: Readable, log: Log): void {
  let rest = '';
  const write = (line: string): void => {
    if (line.trim() !== '') log.info(line);
  };
  output.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split(/\r?\n/);
    rest = (lines.at(-1) ?? '').length > LINE_CHARS_MAX ? '' : (lines.pop() ?? '');
    lines.forEach(write);
  });
  output.on('end', () => write(rest));
}
