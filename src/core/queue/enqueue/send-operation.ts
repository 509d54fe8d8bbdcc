import { deferred, type Deferred } from '../../../base/deferred.js';
import type { ChannelName } from '../../channel-name.js';
import { BrokerError } from '../../errors.js';
import type { OutgoingMessage } from '../../message.js';
import { mintedId } from '../../message-codec.js';
import type { PendingOperation } from '../../records/pipeline.js';
import type { Along, SourceAlong } from './along.js';
import type { EarlyDelivery } from '../dispatch/early-deliveries.js';
import type { Queue } from '../state/grouped-queue.js';
import type { SendOutcome, SendResult } from '../../queue-types.js';

const QUEUE_GONE = new BrokerError('not-found', 'The queue was deleted');

/** An accepted message, which is also the result that its sender gets. */
export class Acceptance implements SendResult {
  readonly ok = true;
  readonly duplicate = false;
  readonly queue: Queue;
  slot = -1;
  sequence = 0;
  enqueuedAt = 0;
  expiresAt = 0;
  delayedTo = 0;
  /** Set if the message was dispatched before it was durable. */
  early: EarlyDelivery | undefined;
  /** The message whose stored content this one shares. */
  original: Acceptance | undefined;
  readonly dedupId: string | undefined;
  readonly #ownId: string | undefined;

  constructor(queue: Queue, { id, dedupId }: OutgoingMessage) {
    this.queue = queue;
    this.#ownId = id;
    this.dedupId = dedupId;
  }

  get channel(): ChannelName {
    return this.queue.name;
  }

  // Lazy, because generating an id is the most expensive step here and few senders read it.
  get id(): string {
    return this.#ownId ?? this.original?.id ?? mintedId(this.queue.groupedQueue.mintId, this.sequence);
  }
}

/** Enqueues or discards the messages of a send when its write ends. */
interface Ends {
  land(queue: Queue, slot: number): boolean;
  landEarly(slot: number, early: EarlyDelivery): void;
  abandon(queue: Queue, slot: number, accepted: Acceptance): void;
}

/** A send whose journal entry is pending. */
export class SendOperation implements PendingOperation {
  position = -1;
  readonly size: number;
  readonly outcomes: SendOutcome[];
  /** Called when the accepted messages are in their queues, before any is dispatched. */
  onEnqueued: ((outcomes: readonly SendOutcome[]) => void) | undefined;
  #done: Deferred<readonly SendOutcome[]> | undefined;
  /** Reports the messages as they are enqueued. Set only while events are observed. */
  report: (() => void) | undefined;
  #answered = false;
  readonly #along: Along;
  readonly #ends: Ends;

  constructor(ends: Ends, outcomes: SendOutcome[], along: Along) {
    this.#ends = ends;
    this.outcomes = outcomes;
    this.size = outcomes.length;
    this.#along = along;
  }

  /** The sender's promise. Call it only once nothing can throw, or a rejection would go unhandled. */
  wait(): Promise<readonly SendOutcome[]> {
    this.#done ??= deferred<readonly SendOutcome[]>();
    if (this.#answered) this.answer();
    return this.#done.promise;
  }

  /** Answers the sender, which may happen before the commit. */
  answer(): void {
    this.#answered = true;
    this.#done?.resolve(this.outcomes);
  }

  get acks(): SourceAlong | undefined {
    return this.#along.acks;
  }

  get slots(): readonly number[] {
    const slots: number[] = [...(this.#along.events?.slots ?? [])];
    for (const outcome of this.outcomes) if (outcome instanceof Acceptance) slots.push(outcome.slot);
    return slots;
  }

  commit(): void {
    const { outcomes } = this;
    const { isTransfer = false } = this.#along;
    if (!isTransfer) this.acks?.commit();
    this.#along.events?.commit();
    this.report?.();
    // The events of a transfer's acks link to its messages, so they come after those.
    if (isTransfer) this.acks?.commit();
    for (let i = 0; i < outcomes.length; i++) {
      const outcome = outcomes[i];
      if (!(outcome instanceof Acceptance)) continue;
      const { queue, slot, early } = outcome;
      if (early !== undefined) this.#ends.landEarly(slot, early);
      else if (!this.#ends.land(queue, slot)) outcomes[i] = { ok: false, error: QUEUE_GONE };
    }
    this.onEnqueued?.(outcomes);
    this.answer();
  }

  /** Fails the sender's promise. The messages may still be stored, but what waits for that must check whether it can go on. */
  refuse(error: BrokerError): void {
    for (const outcome of this.outcomes) if (outcome instanceof Acceptance) outcome.early?.end();
    this.#done?.reject(error);
  }

  lose(error: BrokerError): void {
    for (let i = this.outcomes.length - 1; i >= 0; i--) {
      const outcome = this.outcomes[i];
      if (outcome instanceof Acceptance) this.#ends.abandon(outcome.queue, outcome.slot, outcome);
    }
    this.#along.events?.lose(error);
    this.acks?.lose();
    this.#done?.reject(error);
  }
}
