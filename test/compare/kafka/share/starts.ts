import { partitionOf, topicOf, type Context } from '../context.ts';
import { EARLIEST, LATEST, listOffset } from '../topics.ts';
import { RESET, type Settings } from './settings.ts';

/** That of the generator's `by_duration`. */
const RESET_DURATION_MS = 3_600_000;

interface Start {
  readonly offset: number;
  /** Kafka keeps a start that its reset policy has chosen only in memory, until the first acknowledgement. */
  state: 'chosen' | 'forgotten' | 'stored';
  chosenAgain?: number;
}

/** The offsets from which a share group is owed every record. It notes the facts that the listed differences need. */
export class Starts {
  readonly #context: Context;
  readonly #settings: Settings;
  readonly #starts = new Map<string, Start>();
  /** For each topic that the group knows, how many partitions follow the reset policy. Later ones start at 0. */
  readonly #topics = new Map<string, number>();

  constructor(context: Context, settings: Settings) {
    this.#context = context;
    this.#settings = settings;
  }

  get partitions(): string[] {
    return [...this.#starts.keys()].sort();
  }

  get(at: string): Readonly<Start> | undefined {
    return this.#starts.get(at);
  }

  subscribed(topic: string): void {
    const count = this.#context.topics.get(topic)?.leaders.length;
    if (count !== undefined && !this.#topics.has(topic)) this.#topics.set(topic, count);
  }

  /** Call it before a poll. Returns whether the broker has yet to load the partition. */
  async fetching(at: string): Promise<boolean> {
    const context = this.#context;
    const known = this.#starts.get(at);
    const isNew = known === undefined || known.state === 'forgotten';
    if (known === undefined && partitionOf(at) >= this.#topics.get(topicOf(at))!) this.reset(at, 0);
    else if (isNew) await this.#choose(at, known);
    const start = this.#starts.get(at);
    if (start === undefined) return isNew;
    const { offset, chosenAgain = offset } = start;
    if (chosenAgain !== offset) this.#note(at, `started at ${offset}, and again at ${chosenAgain}`);
    if (this.#settings.isCommitted && context.books.abortedIn(at) > 0) {
      const first = Math.max(chosenAgain, await this.#offsetAt(at, EARLIEST));
      if ([first - 1, first].every((one) => !context.books.isCommitted(at, one)))
        this.#note(at, 'starts among aborted records');
    }
    return isNew;
  }

  reset(at: string, offset: number): void {
    this.#starts.set(at, { offset, state: 'stored' });
    if (!this.#topics.has(topicOf(at))) this.#topics.set(topicOf(at), 0);
  }

  /** A broker may pass over the acknowledgement of a deleted record. */
  acknowledged({ at, offset }: { at: string; offset: number }): void {
    if (!this.#context.books.isDeleted(at, offset)) this.#starts.get(at)!.state = 'stored';
  }

  allDisconnected(): void {
    for (const start of this.#starts.values()) if (start.state === 'chosen') start.state = 'forgotten';
  }

  /** Without a topic, it forgets all. */
  forget(topic?: string): void {
    for (const map of [this.#starts, this.#topics])
      for (const key of map.keys()) if (key.startsWith(topic ?? '')) map.delete(key);
  }

  /** With `by_duration`, there is no start until a record is new enough. */
  async #choose(at: string, forgotten: Start | undefined): Promise<void> {
    const reset = this.#settings.get(RESET) ?? 'latest';
    const time = { earliest: EARLIEST, latest: LATEST }[reset] ?? Date.now() - RESET_DURATION_MS;
    const offset = await this.#offsetAt(at, time);
    if (offset < 0) this.#note(at, 'no recent record');
    else if (forgotten === undefined) this.#starts.set(at, { offset, state: 'chosen' });
    else forgotten.state = 'chosen';
    if (forgotten !== undefined)
      forgotten.chosenAgain = offset < 0 ? await this.#offsetAt(at, LATEST) : offset;
  }

  async #offsetAt(at: string, time: number): Promise<number> {
    return (await listOffset(this.#context, at, time)).offset;
  }

  #note(at: string, fact: string): void {
    this.#context.noteOnce(`facts of ${at}`, fact);
  }
}
