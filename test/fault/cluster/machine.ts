import { spawn, type ChildProcessByStdio } from 'node:child_process';
import type { Readable } from 'node:stream';

const OUTPUT_LINES_MAX = 400;
const ELECTED = /new stream leader for .*(-journal-|KV_)/;
/** Output lines that are worth noting in a round's summary, each with its note. */
const NOTES = [
  ['Resetting stream cluster state', 'NATS reset a stream'],
  ['returned a missing or different copy of a stored message', 'a node met replicas that differ'],
] as const;

const living = new Set<ChildProcessByStdio<null, Readable, Readable>>();
process.on('exit', () => {
  for (const child of living) child.kill('SIGKILL');
});

/** One program on one machine, which can be killed, frozen and restarted. */
export class Machine {
  readonly name: string;
  /** What the next `start` runs. */
  command: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  #child: ChildProcessByStdio<null, Readable, Readable> | undefined;
  #exited: Promise<void> = Promise.resolve();
  /** Its most recent output lines, across restarts. */
  readonly output: string[] = [];
  /** For a NATS server: when it last became the leader of a journal or of the lease bucket. */
  electedAt = -Infinity;
  /** When each note was last triggered. */
  readonly notedAt = new Map<string, number>();
  /** Set if the program exited unexpectedly. */
  crashed: string | undefined;

  constructor(name: string, command: readonly string[], environment: NodeJS.ProcessEnv) {
    this.name = name;
    this.command = command;
    this.#environment = environment;
  }

  get isRunning(): boolean {
    return this.#child !== undefined;
  }

  start(): void {
    if (this.#child !== undefined) return;
    const [program = '', ...args] = this.command;
    const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'], env: this.#environment });
    this.#child = child;
    living.add(child);
    for (const stream of [child.stdout, child.stderr]) this.#keep(stream);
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

  /** Sends a signal, for example to freeze or resume the program. Use `end` to stop it. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  async end(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    child?.kill(signal);
    await this.#exited;
  }

  #keep(stream: Readable): void {
    let rest = '';
    stream.setEncoding('utf8').on('data', (text: string) => {
      const parts = (rest + text).split('\n');
      rest = parts.pop() ?? '';
      if (parts.some((line) => ELECTED.test(line))) this.electedAt = performance.now();
      for (const [said, note] of NOTES)
        if (parts.some((line) => line.includes(said))) this.notedAt.set(note, performance.now());
      this.output.push(...parts);
      if (this.output.length > OUTPUT_LINES_MAX) this.output.splice(0, this.output.length - OUTPUT_LINES_MAX);
    });
  }
}
