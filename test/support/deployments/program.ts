import { spawn, type ChildProcess } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { createInterface } from 'node:readline';

const OUTPUT_LINES_MAX = 60;

export type Environment = Readonly<Record<string, string>>;

const living = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of living) child.kill('SIGKILL');
});

/** A program that can be killed, frozen and restarted. It emits each line of its output. */
export class Program extends EventEmitter<{ line: [string] }> {
  readonly name: string;
  /** What the next `start` runs. */
  command: readonly string[];
  /** Its most recent lines above the debug level, across restarts. */
  readonly output: string[] = [];
  /** Set if the program exited unexpectedly. */
  crashed: string | undefined;
  /** Set it before `start` for a Node.js program that answers `ask`. */
  hasChannel = false;
  readonly #environment: Environment;
  #child: ChildProcess | undefined;
  #exited = Promise.resolve();

  constructor(name: string, command: readonly string[], environment: Environment = {}) {
    super();
    this.name = name;
    this.command = command;
    this.#environment = environment;
  }

  /** Undefined from the moment at which the program is told to end. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  start(): void {
    if (this.#child !== undefined) return;
    const [program = '', ...args] = this.command;
    const env = { ...process.env, ...this.#environment };
    const channel = this.hasChannel ? 'ipc' : 'ignore';
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe', channel], env });
    this.#child = child;
    living.add(child);
    for (const input of [child.stdout!, child.stderr!]) {
      createInterface({ input }).on('line', (line) => {
        if (!line.includes('"level":"debug"') && this.output.push(line) > OUTPUT_LINES_MAX)
          this.output.shift();
        this.emit('line', line);
      });
    }
    this.#exited = new Promise((resolve) =>
      child.once('close', (code, signal) => {
        living.delete(child);
        // `end` clears `#child` first, so this exit was not requested.
        if (this.#child === child) {
          this.#child = undefined;
          this.crashed = `${this.name} ended by itself: ${code ?? signal ?? ''}`;
        }
        resolve();
      }),
    );
  }

  /** Sends a message, and resolves with the program's next one. */
  async ask<T>(question: object): Promise<T> {
    const child = this.#child;
    if (child === undefined) throw this.#endError();
    child.send(question, () => undefined);
    const [answer]: unknown[] = await this.whileAlive(once(child, 'message'));
    return answer as T;
  }

  /** Rejects if the program ends before the work does. */
  whileAlive<T>(work: Promise<T>): Promise<T> {
    return Promise.race([work, this.#exited.then(() => Promise.reject(this.#endError()))]);
  }

  #endError(): Error {
    return new Error([this.crashed ?? `${this.name} is not running`, ...this.output].join('\n'));
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal);
  }

  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    child?.kill(signal);
    await this.#exited;
  }
}
