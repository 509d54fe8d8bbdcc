import type { ChannelName } from '../../channel-name.ts';
import type { OutgoingMessage } from '../../message.ts';
import { mintedId } from '../../message-codec.ts';
import type { SendResult } from '../../queue-types.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import type { EarlyDelivery } from '../state/early-deliveries.ts';
import type { Queue } from '../state/queue.ts';
import type { Origin } from './landing.ts';

/** An accepted message, which is also the result that its sender gets. It takes an `AdmittedBatch` to make one. */
export abstract class Acceptance implements SendResult {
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

  constructor(queue: Queue, { id, dedupId }: Pick<OutgoingMessage, 'id' | 'dedupId'>) {
    this.queue = queue;
    this.#ownId = id;
    this.dedupId = dedupId;
  }

  /** Copies the sequence and the times from the record with which the message was stored. */
  accept({ sequence, enqueuedAt, expiresAt, delayedTo }: EnqueueRecord): void {
    this.sequence = sequence;
    this.enqueuedAt = enqueuedAt;
    this.expiresAt = expiresAt;
    this.delayedTo = delayedTo;
  }

  /** A getter, because a field would be stored for every sent message. */
  abstract get origin(): Origin;

  get channel(): ChannelName {
    return this.queue.name;
  }

  // Lazy, because generating an id is the most expensive step here and few senders read it.
  get id(): string {
    return this.#ownId ?? this.original?.id ?? mintedId(this.queue.groupedQueue.mintId, this.sequence);
  }
}

/** For a message whose id nobody reads, and that has no dedup id. */
export const NO_IDS: Pick<OutgoingMessage, 'id' | 'dedupId'> = {};
