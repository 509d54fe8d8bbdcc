import type { Copies } from '../../connectors/kit/portable/writer.ts';
import { followedBy, sendInParts, storeFanOut } from '../../connectors/kit/fan-out/fan-out.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { SendOutcome } from '../../core/queue-types.ts';
import type { RouteBatch } from './endpoints.ts';
import type { RouteParts } from './parts.ts';
import type { Step } from './planner.ts';
import { requireMoved } from '../../connectors/kit/delivery/move.ts';

/** An entry takes no further message once it has this much. */
const FULL = { copies: 2_000, bytes: 16 * 2 ** 20 } as const;

const bytesOf = ({ body, origin }: OutgoingMessage): number => body.length + (origin?.bytes.length ?? 0);

/** What the queues behind a target may do with their copies. */
export interface Tolerance {
  readonly toleratesRefusals: boolean;
  readonly mayDrop: readonly ChannelName[];
}

/** The journal entry that stores the copies of consecutive messages, and finishes those messages in their source. */
export class Entry {
  readonly steps: Step[] = [];
  readonly #copies: Copies[] = [];
  readonly #sends: OutgoingMessage[] = [];
  readonly #appends: OutgoingMessage[] = [];
  /** The copies of its last message, if they are too large to build at once. */
  #unbuilt: Copies['unbuilt'];
  #bytes = 0;
  #event: Step['result']['event'] | undefined;

  get hasDeadLetters(): boolean {
    return this.#event === 'dead-lettered';
  }

  /** Dead letters have entries of their own, because their queue is created on demand and may never refuse one. */
  takes({ prepared, result }: Step): boolean {
    if (this.#unbuilt !== undefined) return false;
    if (this.#sends.length + this.#appends.length >= FULL.copies || this.#bytes >= FULL.bytes) return false;
    return prepared === undefined || (this.#event ?? result.event) === result.event;
  }

  /** Adds nothing if it throws. */
  add(step: Step): void {
    const copies = step.prepared?.publish();
    this.steps.push(step);
    if (copies === undefined) return;
    this.#event = step.result.event;
    this.#copies.push(copies);
    this.#unbuilt = copies.unbuilt;
    if (copies.sends !== undefined) this.#collect(copies.sends, this.#sends);
    if (copies.appends !== undefined) this.#collect(copies.appends, this.#appends);
  }

  async store(
    parts: Pick<RouteParts, 'broker' | 'memory' | 'clock'>,
    batch: RouteBatch,
    { toleratesRefusals, mayDrop }: Tolerance,
  ): Promise<readonly SendOutcome[]> {
    await Promise.all(this.#copies.flatMap(({ ready }) => ready ?? []));
    const createMissing = this.hasDeadLetters;
    const allOrNothing = createMissing || !toleratesRefusals;
    const results = this.steps.map(({ result }) => result);
    return batch.finish(results, async (source) => {
      const options = { ...source, append: this.#appends, createMissing, mayDrop, allOrNothing };
      const outcomes = await (this.#unbuilt === undefined
        ? sendInParts(parts, parts.broker, this.#sends, options)
        : storeFanOut(parts, parts.broker, { ...followedBy(this.#sends, this.#unbuilt), options }));
      if (allOrNothing) requireMoved(outcomes);
      return outcomes;
    });
  }

  /** Tells the target what `store` has returned. */
  async confirm(outcomes: readonly SendOutcome[]): Promise<void> {
    const pending: Promise<void>[] = [];
    let end = 0;
    for (const { sends, unbuilt, stored } of this.#copies) {
      const start = end;
      end += (sends ?? unbuilt?.copies)?.length ?? 0;
      if (stored !== undefined) pending.push(Promise.resolve(stored(outcomes.slice(start, end))));
    }
    await Promise.all(pending);
  }

  #collect(copies: readonly OutgoingMessage[], into: OutgoingMessage[]): void {
    for (const copy of copies) {
      into.push(copy);
      this.#bytes += bytesOf(copy);
    }
  }
}
