import { LinkedMap } from '../../base/linked-map.ts';
import { BrokerError } from '../../core/errors.ts';
import type { LogEvent, LogSubscription, SubscribeRequest } from '../../core/log-types.ts';
import { NotHere, type Partition } from '../partitions/partition.ts';
import { PARTITION_LIMITS } from './limits.ts';

/** The log subscriptions of one attachment, by id. */
export class ServedSubscriptions {
  readonly #partition: Partition;
  readonly #open = new Map<number, LogSubscription>();
  /**
   * The errors of failed subscriptions. Each is dropped once `next` has reported it, because the caller may never close
   * it.
   */
  readonly #refused = new Map<number, BrokerError>();
  /**
   * The most recently closed subscriptions. A reader may confirm its last events after it has closed the subscription.
   */
  readonly #closed = new LinkedMap<number, LogSubscription>();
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
    // An empty answer would mean that the reader closed the subscription. `NotHere` makes it subscribe at the next
    // leader.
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
    this.#closed.trim(PARTITION_LIMITS.closedSubscriptionsMax);
  }

  closeAll(): void {
    this.#isOver = true;
    for (const subscription of this.#open.values()) subscription.close();
    this.#open.clear();
  }
}
