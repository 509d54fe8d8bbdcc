import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, delimiter, join, resolve, dirname } from 'node:path';
import type { Environment } from '../../input/files/variables.ts';
import type { InitProgress, InitScript } from '../../connectors/kit/lifetime.ts';
import type { InitScriptsConfig } from '../../ops/config/init-scripts.ts';
import type { RunningBroker } from '../instance.ts';
import { clientSetup } from './client-setup.ts';
import { problemOf } from './script-problem.ts';
import { isInstalled, scriptCommand } from './script-command.ts';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { within } from '../../base/within.ts';

/** A longer line of a script's output is logged in pieces. */
const LINE_CHARS_MAX = 16_384;
/** How long to wait for the end of a script's output after its exit. A process that it left running keeps the pipes open. */
const OUTPUT_WAIT_MS = 1_000;

interface ScriptOptions {
  readonly environment: Environment;
  readonly timeoutSeconds: number;
  /** Aborted when the broker stops. */
  readonly signal: AbortSignal;
  readonly clock: Clock;
  readonly log: Log;
}

/** The commands that Polymq gives to scripts. The path is the same from src/ and from dist/. */
const COMMANDS = join(import.meta.dirname, '../../../deploy/dev/bin');
/** Has an `aws` that passes Polymq's endpoint to the installed CLI. The images lack this folder: the dev image's `aws` does that itself. */
const WRAPPERS = join(COMMANDS, '../wrappers');

/**
 * Runs the init scripts one after the other and reports their states in `progress`. A script that fails is logged, and the next one
 * runs, as in LocalStack. Rejects only if the configured folder cannot be read.
 */
export async function runInitScripts(
  running: RunningBroker,
  progress: InitProgress,
  options: Pick<ScriptOptions, 'signal' | 'clock' | 'log'>,
): Promise<void> {
  const { timeoutSeconds } = running.config.initScripts;
  const files = findInitScripts(running.config.initScripts);
  const scripts = new Map<string, InitScript>(
    files.map((file) => [file, { name: basename(file), state: 'waiting' }]),
  );
  progress.scripts.push(...scripts.values());
  const environment = scriptEnvironment(running);
  for (const [path, script] of scripts) {
    if (options.signal.aborted) return;
    const log = options.log.child({ component: script.name });
    log.info(`Running the init script ${path}`);
    script.state = 'running';
    try {
      await runScript(path, { ...options, environment, timeoutSeconds, log });
      script.state = 'succeeded';
    } catch (error) {
      script.state = 'failed';
      script.failure = (error as Error).message;
      log.error(problemOf({ ...script, name: path }) ?? '');
    }
  }
}

/** The scripts in the order in which they run. Throws if the configured folder cannot be read. */
export function findInitScripts({ path, optionalPaths }: InitScriptsConfig): readonly string[] {
  const optional = optionalPaths.split(',').map((one) => one.trim());
  return [...optional.filter((one) => existsSync(one)), ...(path === '' ? [] : [path])].flatMap(scriptsIn);
}

function scriptsIn(folder: string): readonly string[] {
  try {
    return statSync(folder).isFile() ? [resolve(folder)] : walk(resolve(folder));
  } catch (cause) {
    const reason = (cause as Error).message;
    throw new Error(`INIT_SCRIPTS_PATH: cannot read the scripts in ${folder} (${reason})`, { cause });
  }
}

/**
 * LocalStack's order: a folder's files by name, then its subfolders. Hidden entries are skipped, because a Kubernetes volume has a
 * second copy of each file in one. Links to folders are not followed.
 */
function walk(folder: string): readonly string[] {
  const entries = readdirSync(folder, { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const files = entries.filter((entry) => !entry.isDirectory() && /\.(sh|py)$/.test(entry.name));
  const folders = entries.filter((entry) => entry.isDirectory());
  return [
    ...files.map(({ name }) => join(folder, name)),
    ...folders.flatMap(({ name }) => walk(join(folder, name))),
  ];
}

function scriptEnvironment(running: RunningBroker): Environment {
  // eslint-disable-next-line no-restricted-syntax -- no setting is read: a child process inherits the environment
  const inherited = process.env;
  const { variables, secrets } = clientSetup(running, inherited);
  const path = inherited['PATH'] ?? '';
  return {
    ...inherited,
    ...variables,
    ...secrets,
    PATH: [COMMANDS, ...(isInstalled('aws', path) ? [WRAPPERS] : []), path].join(delimiter),
    AWS_CLI_SEARCH_PATH: path,
    // Python holds back its output when it goes to a pipe.
    PYTHONUNBUFFERED: '1',
  };
}

/** Runs a script in its own folder and logs its output. Rejects with the reason unless it exits with 0. */
async function runScript(path: string, options: ScriptOptions): Promise<void> {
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
