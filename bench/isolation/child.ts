import { fork, type ChildProcess, type ForkOptions } from 'node:child_process';
import { once } from 'node:events';

const OUTPUT_CHARACTERS_MAX = 16_384;

/** A Node.js process that answers each message with one message. */
export class AnsweringChild {
  /** The end of what it has printed. */
  output = '';
  readonly #name: string;
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;

  constructor(name: string, module: string, args: readonly string[], options: ForkOptions) {
    this.#name = name;
    this.#process = fork(module, args, { ...options, silent: true, serialization: 'advanced' });
    this.#exited = once(this.#process, 'exit');
    for (const stream of [this.#process.stdout, this.#process.stderr])
      stream?.on('data', (chunk: Buffer) => {
        this.output = (this.output + chunk.toString()).slice(-OUTPUT_CHARACTERS_MAX);
      });
  }

  get pid(): number {
    return this.#process.pid ?? 0;
  }

  async ask<T>(question: object): Promise<T> {
    this.#process.send(question, () => undefined);
    const [answer]: unknown[] = await this.whileAlive(once(this.#process, 'message'));
    return answer as T;
  }

  /** Rejects if the process exits before the work ends. */
  whileAlive<T>(work: Promise<T>): Promise<T> {
    const failure = this.#exited.then(() => {
      throw new Error(`The ${this.#name} exited: ${this.output.slice(-2000)}`);
    });
    return Promise.race([work, failure]);
  }

  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }
}
