import type { History } from '../../../support/history/history.ts';
import { audit, type Claim } from '../../../support/history/named-history.ts';
import type { View } from '../../suite.ts';
import { topicOf, type Context } from '../context.ts';
import { fetchFrom } from '../readers.ts';
import { readFetched } from '../records.ts';
import { DEAD_LETTER_TOPIC } from './steps.ts';

/** After a reset, a record can become a dead letter again, so equal names are counted. */
function numbered(names: readonly string[]): string[] {
  const counts = new Map<string, number>();
  return names.map((name) => `${name} #${counts.set(name, (counts.get(name) ?? 0) + 1).get(name)}`);
}

/** Reads a script's dead-letter topic, and knows what must be in it. */
export class DeadLetters {
  readonly #context: Context;
  readonly #offsets = new Map<string, number>();
  readonly #owed: string[] = [];
  readonly #possible: string[] = [];
  readonly #found: string[] = [];
  #lines: string[] = [];

  constructor(context: Context) {
    this.#context = context;
  }

  /** Kafka stores the dead letters of one request in any order. */
  get view(): View {
    return { 'dead letters': this.#lines.toSorted() };
  }

  get isComplete(): boolean {
    const found = new Set(numbered(this.#found));
    return numbered(this.#owed).every((name) => found.has(name));
  }

  get history(): History {
    const claims = numbered([...this.#owed, ...this.#possible]).map((name, i): [string, Claim] => [
      name,
      i < this.#owed.length ? 'owed' : 'possible',
    ]);
    return audit("Kafka's dead letters", claims, numbered(this.#found));
  }

  expect({ group, at, offset }: { group: string; at: string; offset: number }, isOwed: boolean): void {
    const context = this.#context;
    const names = isOwed && context.topics.has(DEAD_LETTER_TOPIC) ? this.#owed : this.#possible;
    names.push(`${offset} of ${context.full(at)} from ${context.full(group)}`);
  }

  forgetLines(): void {
    this.#lines = [];
  }

  async read(): Promise<void> {
    const context = this.#context;
    for (const at of context.partitions.filter((one) => topicOf(one) === DEAD_LETTER_TOPIC)) {
      const offset = this.#offsets.get(at) ?? 0;
      const [fetched] = await fetchFrom(context, context.admin, new Map([[at, offset]]), {});
      const { lines, next } = readFetched(context, fetched!, offset);
      this.#offsets.set(at, next);
      for (const line of lines) {
        const header = (name: string) => new RegExp(`__dlq.errors.${name}:'(.*?)'`).exec(line)?.[1];
        this.#found.push(
          `${header('offset')} of ${header('topic')}${header('partition')} from ${header('group')}`,
        );
        this.#lines.push(line.replace(/^\d+/, at));
      }
    }
  }
}
