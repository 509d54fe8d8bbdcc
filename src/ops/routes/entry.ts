import type { Copies } from '../../connectors/kit/portable/writer.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { OutgoingMessage } from '../../core/message.ts';
import type { SendOutcome } from '../../core/queue-types.ts';
import type { RouteBatch } from './endpoints.ts';
import type { Step } from './planner.ts';
import { requireStored } from '../../connectors/kit/delivery/move.ts';

/** An entry takes no further message once it has this much. */
const FULL = { copies: 2_000, bytes: 16 * 2 ** 20 } as const;
/** The most that one send takes. Only a single message's fan-out can exceed it. */
const SEND = { copies: 10_000, bytes: 192 * 2 ** 20 } as const;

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
  #bytes = 0;
  #event: Step['result']['event'] | undefined;

  get hasDeadLetters(): boolean {
    return this.#event === 'dead-lettered';
  }

  /** Dead letters have entries of their own, because their queue is created on demand and may never refuse one. */
  takes({ prepared, result }: Step): boolean {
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
    if (copies.sends !== undefined) this.#collect(copies.sends, this.#sends);
    if (copies.appends !== undefined) this.#collect(copies.appends, this.#appends);
  }

  async store(
    broker: Broker,
    batch: RouteBatch,
    { toleratesRefusals, mayDrop }: Tolerance,
  ): Promise<readonly SendOutcome[]> {
    await Promise.all(this.#copies.flatMap(({ ready }) => ready ?? []));
    const createMissing = this.hasDeadLetters;
    const allOrNothing = createMissing || !toleratesRefusals;
    const checked = (outcomes: readonly SendOutcome[]): readonly SendOutcome[] => {
      if (allOrNothing) requireStored(outcomes);
      return outcomes;
    };
    const parts = split(this.#sends);
    const last = parts.pop() ?? [];
    const outcomes: (readonly SendOutcome[])[] = [];
    for (const part of parts)
      outcomes.push(checked(await broker.send(part, { form: 'send', createMissing, allOrNothing })));
    const results = this.steps.map(({ result }) => result);
    const rest = await batch.finish(results, (source) =>
      broker
        .send(last, { ...source, append: this.#appends, createMissing, mayDrop, allOrNothing })
        .then(checked),
    );
    return outcomes.flat().concat(rest);
  }

  /** Tells the target what `store` has returned. */
  async confirm(outcomes: readonly SendOutcome[]): Promise<void> {
    const pending: Promise<void>[] = [];
    let end = 0;
    for (const { sends, stored } of this.#copies) {
      const start = end;
      end += sends?.length ?? 0;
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

function split(sends: readonly OutgoingMessage[]): (readonly OutgoingMessage[])[] {
  const parts: (readonly OutgoingMessage[])[] = [];
  let start = 0;
  let bytes = 0;
  sends.forEach((copy, i) => {
    bytes += bytesOf(copy);
    if (i === start || (i - start < SEND.copies && bytes <= SEND.bytes)) return;
    parts.push(sends.slice(start, i));
    start = i;
    bytes = bytesOf(copy);
  });
  return [...parts, sends.slice(start)];
}
