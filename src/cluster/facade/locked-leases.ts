import type { Clock } from '../../base/clock.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { GroupLock } from '../../core/lock-types.ts';
import type { Delivery, LeaseToken } from '../../core/queue-types.ts';
import type { Catalog } from '../catalog/catalog.ts';
import type { TrackedLocks } from '../partitions/tracked-locks.ts';

/** The number of tracked leases at which those whose locks have ended are first pruned. */
const LEASES_UNCHECKED_MAX = 16_384;

export interface LockedLeasesParts {
  readonly catalog: Catalog;
  readonly locks: TrackedLocks;
  readonly messageClock: Clock;
  readonly waitMs: number;
}

interface LockedLease {
  readonly token: LeaseToken;
  readonly lockId: string;
  /** When the lock was due to end at the time of the delivery, in Unix ms. */
  readonly endsAt: number;
}

/**
 * Tracks the messages that this node's clients have received under group locks. A new leader requeues every other message
 * that its journal has in flight under those locks: the answer that carried such a message was lost, and the next receive
 * would otherwise skip it.
 */
export class LockedLeases {
  readonly #parts: LockedLeasesParts;
  readonly #leases = new Map<string, LockedLease>();
  #pruneAt = LEASES_UNCHECKED_MAX;

  constructor(parts: LockedLeasesParts) {
    this.#parts = parts;
  }

  add({ id: lockId }: GroupLock, deliveries: readonly Delivery[]): void {
    for (const { channel, sequence, attempt, leaseEndsAt: endsAt } of deliveries) {
      if (endsAt === undefined) continue;
      const token = { channel: this.#queueOf(channel), sequence, attempt };
      this.#leases.set(keyOf(token), { token, lockId, endsAt });
    }
    if (this.#leases.size >= this.#pruneAt) this.#prune();
  }

  /** Call when these leases have ended. */
  forget(tokens: readonly LeaseToken[]): void {
    if (this.#leases.size === 0) return;
    for (const { channel, sequence, attempt } of tokens)
      this.#leases.delete(keyOf({ channel: this.#queueOf(channel), sequence, attempt }));
  }

  in(partition: number): readonly LeaseToken[] {
    if (this.#leases.size > 0) this.#prune();
    const tokens = Array.from(this.#leases.values(), ({ token }) => token);
    return tokens.filter(({ channel }) => this.#parts.catalog.queueAt(channel)?.partition === partition);
  }

  /**
   * Forgets the leases whose locks have ended. This node does not see the renewals of a lock that another node holds, so it
   * keeps such a lock's leases beyond their end for as long as a call can wait.
   */
  #prune(): void {
    const { locks, messageClock, waitMs } = this.#parts;
    const held = new Set(locks.held().map(({ id }) => id));
    const keptSince = messageClock.now() - waitMs;
    for (const [key, { lockId, endsAt }] of this.#leases)
      if (!held.has(lockId) && endsAt <= keptSince) this.#leases.delete(key);
    this.#pruneAt = Math.max(2 * this.#leases.size, LEASES_UNCHECKED_MAX);
  }

  #queueOf(channel: ChannelName): ChannelName {
    return this.#parts.catalog.baseOf(channel) ?? channel;
  }
}

function keyOf({ channel, sequence, attempt }: LeaseToken): string {
  return `${sequence} ${attempt} ${channel}`;
}
