import type { Log } from '../../base/log.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import {
  INTERRUPTED,
  type Delivery,
  type LeaseToken,
  type SettleRequest,
  type SettleResult,
} from '../../core/queue-types.js';
import type { Partition } from '../partitions/partition.js';
import { PARTITION_LIMITS } from './limits.js';

/**
 * Tracks the message leases without a deadline that another node holds. They never expire, so this class must requeue
 * their messages when that node disconnects.
 */
export class EndlessLeases {
  readonly #partition: Pick<Partition, 'settle'>;
  readonly #log: Log;
  /** The delivery attempt of each leased message, by channel and sequence. */
  readonly #held = new Map<ChannelName, Map<number, number>>();
  #size = 0;
  #checkAt: number = PARTITION_LIMITS.leasesUncheckedMax;

  constructor(partition: Pick<Partition, 'settle'>, log: Log) {
    this.#partition = partition;
    this.#log = log;
  }

  get size(): number {
    return this.#size;
  }

  track(deliveries: readonly Delivery[]): void {
    for (const delivery of deliveries) if (delivery.leaseEndsAt === 0) this.#add(delivery);
    if (this.#size >= this.#checkAt) void this.#check();
  }

  /** Tracks leases that the other node has reclaimed. */
  adopt(tokens: readonly LeaseToken[]): void {
    for (const token of tokens) this.#add(token);
  }

  /** Runs a settlement from the other node, and updates the tracked leases to match. */
  settle(request: SettleRequest): Promise<SettleResult> {
    const { tokens, settlement } = request;
    if (settlement.kind === 'extend') return this.#extend(request, settlement.leaseMs);
    if (this.#size === 0) return this.#partition.settle(request);
    return this.#partition.settle(request).then((result) => {
      this.forget(tokens);
      return result;
    });
  }

  async #extend(request: SettleRequest, leaseMs: number): Promise<SettleResult> {
    const { tokens } = request;
    const endless = tokens.filter(
      ({ channel, sequence, attempt }) => this.#held.get(channel)?.get(sequence) === attempt,
    );
    // Stop tracking them first, because a concurrent `#check` would remove their new deadline.
    if (leaseMs > 0) this.forget(endless);
    try {
      const result = await this.#partition.settle(request);
      const lost = new Set(result.refused);
      if (!(leaseMs > 0)) for (const [i, token] of tokens.entries()) if (!lost.has(i)) this.#add(token);
      return result;
    } catch (caught) {
      for (const token of endless) this.#add(token);
      throw caught;
    }
  }

  forget(tokens: readonly LeaseToken[]): void {
    if (this.#size === 0) return;
    for (const { channel, sequence, attempt } of tokens) {
      const held = this.#held.get(channel);
      // The message may have been delivered again since, under a new attempt.
      if (held?.get(sequence) !== attempt) continue;
      held.delete(sequence);
      this.#size--;
      if (held.size === 0) this.#held.delete(channel);
    }
  }

  /** Requeues all tracked messages at their original positions. Their deliveries do not count. */
  async requeueAll(): Promise<void> {
    const tokens = this.#tokens();
    this.#held.clear();
    this.#size = 0;
    if (tokens.length === 0) return;
    try {
      await this.#partition.settle({ tokens, settlement: INTERRUPTED });
    } catch (caught) {
      // Nothing is lost: the core keeps a settlement that it cannot confirm, and a new leader requeues the messages
      // that nobody reclaims.
      this.#log.debug('Failed to release message leases immediately', {
        reason: BrokerError.from(caught).message,
      });
    }
  }

  /**
   * Stops tracking the leases whose messages were purged, or settled through another node. Extending a lease without a
   * deadline changes nothing, but is refused if the lease is gone. The check runs each time the number of leases has
   * doubled, so its cost per lease is constant.
   */
  async #check(): Promise<void> {
    this.#checkAt = Infinity;
    // Yield first, because the broker is still dispatching in this tick.
    await Promise.resolve();
    const tokens = this.#tokens();
    try {
      const { refused } = await this.#partition.settle({
        tokens,
        settlement: { kind: 'extend', leaseMs: 0 },
      });
      this.forget(refused.map((i) => tokens[i] as LeaseToken));
    } catch (caught) {
      this.#log.debug('Failed to check which message leases are still held', {
        reason: BrokerError.from(caught).message,
      });
    }
    this.#checkAt = Math.max(2 * this.#size, PARTITION_LIMITS.leasesUncheckedMax);
  }

  #add({ channel, sequence, attempt }: LeaseToken): void {
    let held = this.#held.get(channel);
    if (held === undefined) this.#held.set(channel, (held = new Map<number, number>()));
    this.#size -= held.size;
    this.#size += held.set(sequence, attempt).size;
  }

  #tokens(): LeaseToken[] {
    const tokens: LeaseToken[] = [];
    for (const [channel, held] of this.#held)
      for (const [sequence, attempt] of held) tokens.push({ channel, sequence, attempt });
    return tokens;
  }
}
