import { BrokerError } from '../../core/errors.js';
import type { LogEvent, LogSubscription, SubscribeRequest } from '../../core/log-types.js';
import { NotHere, type Partition } from '../partitions/partition.js';
import { PARTITION_LIMITS } from './limits.js';

/** The subscriptions of one attachment, by their numbers. */
export class ServedSubscriptions {
  readonly #partition: Partition;
  readonly #open = new Map<number, LogSubscription>();
  /** Until `next` has told it: nobody closes what never began. */
  readonly #refused = new Map<number, BrokerError>();
  /** The latest ones: a reader may learn that its last events were taken when it has closed already. */
  readonly #closed = new Map<number, LogSubscription>();
  #isOver = false;

  constructor(partition: Partition) {
    this.#partition = partition;
  }

  subscribe(id: number, request: SubscribeRequest): void {
    try {
      this.#open.set(id, this.#partition.subscribe(request));
    } catch (caught) {
      this.#refused.set(id, BrokerError.from(caught));
    }
  }

  async next(id: number, max: number): Promise<readonly LogEvent[]> {
    const subscription = this.#open.get(id);
    if (subscription === undefined) {
      const refusal = this.#refused.get(id);
      this.#refused.delete(id);
      throw refusal ?? new BrokerError('precondition', "The partition's leader refused the subscription");
    }
    const events = await subscription.next(max);
    // No events would tell its reader that it has closed it.
    if (events.length === 0 && this.#isOver) throw new NotHere();
    return events;
  }

  advance(id: number, sequence: number): void {
    (this.#open.get(id) ?? this.#closed.get(id))?.advance(sequence);
  }

  close(id: number): void {
    this.#refused.delete(id);
    const subscription = this.#open.get(id);
    if (subscription === undefined) return;
    this.#open.delete(id);
    subscription.close();
    this.#closed.set(id, subscription);
    for (const oldest of this.#closed.keys()) {
      if (this.#closed.size <= PARTITION_LIMITS.closedSubscriptionsMax) break;
      this.#closed.delete(oldest);
    }
  }

  closeAll(): void {
    this.#isOver = true;
    for (const subscription of this.#open.values()) subscription.close();
    this.#open.clear();
  }
}
