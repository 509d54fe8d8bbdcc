import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { connect } from 'node:net';
import { basename, delimiter, join } from 'node:path';
import { processTree, readProc } from './cpu.ts';

export { freePort } from '../../test/support/harness/free-port.ts';

/** Processor cores: servers run on the first, generators on the second. */
export const SERVER_CORE = 0;
export const GENERATOR_CORE = 1;

/** RabbitMQ needs minutes to recover a deep queue. */
const START_SECONDS_MAX = 300;
const STOP_SECONDS_MAX = 15;
const OUTPUT_CHARACTERS_MAX = 8192;
/** Short enough not to distort a start time. */
const POLL_MS = 2;

const running = new Set<Child>();

export interface SpawnOptions {
  readonly command: string;
  readonly args: readonly string[];
  readonly core?: number | undefined;
  readonly cwd?: string | undefined;
  readonly env?: Readonly<Record<string, string>> | undefined;
  readonly hasInput?: boolean;
}

/** A child process, with the end of its output. */
export class Child {
  readonly process: ChildProcess;
  /** `performance.now()` just before the process was created. */
  readonly launchedAt: number;
  output = '';
  #onOutput: (() => void) | undefined;

  constructor({ command, args, core, cwd, env, hasInput }: SpawnOptions) {
    const pinned = core !== undefined && canPin();
    this.launchedAt = performance.now();
    this.process = spawn(
      pinned ? 'taskset' : command,
      pinned ? ['-c', String(core), command, ...args] : args,
      {
        cwd,
        env: { ...process.env, ...env },
        stdio: [hasInput === true ? 'pipe' : 'ignore', 'pipe', 'pipe'],
      },
    );
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        this.output = (this.output + chunk.toString('utf8')).slice(-OUTPUT_CHARACTERS_MAX);
        this.#onOutput?.();
      });
    }
    this.process.on('error', (error) => (this.output += error.message));
    running.add(this);
    this.process.once('exit', () => running.delete(this));
  }

  // taskset replaces itself by the command, so the process is the same.
  get pid(): number {
    return this.process.pid ?? 0;
  }

  get ended(): boolean {
    return (
      this.process.exitCode !== null || this.process.signalCode !== null || this.process.pid === undefined
    );
  }

  /** Waits until the output matches `pattern`. */
  async says(pattern: RegExp, secondsMax = START_SECONDS_MAX): Promise<RegExpExecArray> {
    const end = performance.now() + secondsMax * 1000;
    for (;;) {
      const found = pattern.exec(this.output);
      if (found !== null) return found;
      this.throwIfFailed(end);
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, 100);
        this.#onOutput = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
  }

  /** For loops that wait for a start: throws if the process has exited or `deadline` has passed. */
  throwIfFailed(deadline: number): void {
    if (!this.ended && performance.now() <= deadline) return;
    const what = this.ended ? 'exited' : 'was not ready in time';
    throw new Error(`the process ${what}: ${this.output.slice(-1000)}`);
  }

  /** Sends the signal, and kills the whole process tree if it does not exit in time. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (this.ended) return;
    const ended = new Promise<void>((resolve) => this.process.once('exit', () => resolve()));
    this.process.kill(signal);
    const timer = setTimeout(() => this.kill(), STOP_SECONDS_MAX * 1000);
    await ended;
    clearTimeout(timer);
  }

  /** Kills the process and its descendants at once. */
  kill(): void {
    if (this.ended) return;
    for (const pid of processTree(this.pid)) {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // It has exited meanwhile.
      }
    }
  }
}

/** Makes sure that no server outlives the benchmark, even if that is interrupted. */
export function killChildrenOnExit(): void {
  process.once('exit', () => {
    for (const child of running) child.kill();
  });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));
}

let pinning: boolean | undefined;

/** Whether processes can be pinned to a core. Without that, the figures vary more. */
export function canPin(): boolean {
  pinning ??= spawnSync('taskset', ['-c', String(GENERATOR_CORE), 'true']).status === 0;
  return pinning;
}

/** The servers and clients that start during `work` may use every core. */
export async function withoutPinning<T>(work: () => Promise<T>): Promise<T> {
  const usual = canPin();
  pinning = false;
  return work().finally(() => (pinning = usual));
}

function pinThread(id: number | string, core: number): void {
  spawnSync('taskset', ['-p', '-c', String(core), String(id)]);
}

/**
 * Gives a server's main thread a core of its own. Its other threads and the clients share the other. Without this, a latency measures the
 * kernel, which may keep processes that wake each other on one core.
 */
export function reserveCoreForEventLoop(server: number, clients: readonly number[]): void {
  for (const pid of [server, ...clients])
    spawnSync('taskset', ['-a', '-p', '-c', String(GENERATOR_CORE), String(pid)]);
  pinThread(server, SERVER_CORE);
}

/**
 * Runs a warm-up with the server's compiler threads on the generator's core. If they share one core with a saturated
 * server, a JVM stays at a fraction of its speed for minutes, and Node.js for several seconds.
 */
export async function withSpareCoreForCompiler<T>(pid: number, warmUp: () => Promise<T>): Promise<T> {
  const threads = compilerThreads(pid);
  const pin = (core: number): void => {
    for (const id of threads) pinThread(id, core);
  };
  pin(GENERATOR_CORE);
  try {
    return await warmUp();
  } finally {
    pin(SERVER_CORE);
  }
}

/** Returns none for a server that is not pinned. Node.js does not name its threads, so all but the main one count. */
function compilerThreads(pid: number): string[] {
  const folder = `/proc/${String(pid)}`;
  if (!readProc(`${folder}/status`).includes(`Cpus_allowed_list:\t${String(SERVER_CORE)}\n`)) return [];
  const isNode = basename(readlinkSync(`${folder}/exe`)) === 'node';
  return readdirSync(`${folder}/task`).filter((id) =>
    isNode ? id !== String(pid) : /^C[12] Compiler/.test(readProc(`${folder}/task/${id}/comm`)),
  );
}

/** Full path of a program on the search path. */
export function findProgram(name: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find((path) => existsSync(path));
}

/** Waits until something accepts connections at `port`. */
export function listening(port: number, child: Child): Promise<void> {
  return pollStart(child, () => accepts(port));
}

/** Calls `isReady` until it returns true. Throws if the process exits or takes too long. */
export async function pollStart(child: Child, isReady: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + START_SECONDS_MAX * 1000;
  while (!(await isReady())) {
    child.throwIfFailed(end);
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
}

function accepts(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}
