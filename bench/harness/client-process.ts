import { createInterface } from 'node:readline';
import { join } from 'node:path';
import { REPOSITORY } from './paths.ts';
import { Child, type SpawnOptions } from './process.ts';

/** The line with which the process ends its answer. `ToolRunner.java` has it too. */
export const END_OF_ANSWER = '== done';
const ANSWER_SECONDS_MAX = 600;
const OUTPUT_CHARACTERS_MAX = 1500;

/** A client that runs one job for each line of its input. It stays alive between them, and so keeps its compiled code. */
export class ClientProcess {
  readonly #child: Child;
  readonly #lines: AsyncIterator<string>;

  constructor(options: SpawnOptions) {
    this.#child = new Child({ ...options, hasInput: true });
    this.#lines = createInterface(this.#child.process.stdout!)[Symbol.asyncIterator]();
    // A write to a process that has exited fails. `ask` reports the exit.
    this.#child.process.stdin!.on('error', () => {});
  }

  get pid(): number {
    return this.#child.pid;
  }

  /** Returns the job's output. `onLine` sees each line as it is printed. */
  async ask(job: string, onLine?: (line: string) => void): Promise<string[]> {
    const limit = setTimeout(() => this.#child.kill(), ANSWER_SECONDS_MAX * 1000);
    const lines: string[] = [];
    try {
      this.#child.process.stdin!.write(`${job}\n`);
      for (let next = await this.#lines.next(); next.done !== true; next = await this.#lines.next()) {
        if (next.value === END_OF_ANSWER) return lines;
        lines.push(next.value);
        onLine?.(next.value);
      }
      throw new Error(`the client exited: ${this.#child.output.slice(-OUTPUT_CHARACTERS_MAX)}`);
    } finally {
      clearTimeout(limit);
    }
  }

  stop(): Promise<void> {
    return this.#child.stop('SIGKILL');
  }
}

export async function withClient<T>(
  options: SpawnOptions,
  work: (client: ClientProcess) => Promise<T>,
): Promise<T> {
  const client = new ClientProcess(options);
  return work(client).finally(() => client.stop());
}

/** The command of a JVM whose jobs are the name of a main class and its arguments, separated by tabs. */
export function javaTools(flags: readonly string[]): Pick<SpawnOptions, 'command' | 'args'> {
  // The output is parsed, so it must not depend on the locale.
  const locale = ['-Duser.language=en', '-Duser.country=US'];
  return {
    command: 'java',
    args: [...locale, ...flags, join(REPOSITORY, 'bench', 'harness', 'ToolRunner.java')],
  };
}
