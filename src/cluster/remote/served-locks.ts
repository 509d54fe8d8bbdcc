import type { Clock } from '../../base/clock.js';
import type {
  AcquiredLock,
  AcquireRequest,
  GroupListRequest,
  GroupLock,
  GroupLocks,
} from '../../core/lock-types.js';
import { PARTITION_LIMITS } from './limits.js';

/** The payload of `Ask.groupLocks`. */
export type LockCall =
  | readonly ['acquire', Omit<AcquireRequest, 'signal'>]
  | readonly ['renew', GroupLock, number]
  | readonly ['release' | 'stateOf', GroupLock]
  | readonly ['list', GroupListRequest];

/** Runs the lock calls of another node, and tracks its locks, so that they end when it disconnects instead of blocking their groups. */
export class ServedLocks {
  readonly #locks: GroupLocks;
  readonly #clock: Clock;
  /** By id, with the end that was last seen here. */
  readonly #held = new Map<string, AcquiredLock>();
  #pruneAt: number = PARTITION_LIMITS.leasesUncheckedMax;

  constructor(locks: GroupLocks, clock: Clock) {
    this.#locks = locks;
    this.#clock = clock;
  }

  /** `signalOf` gives the signal that fires when the caller cancels a wait. */
  async answer(call: LockCall, signalOf: () => AbortSignal): Promise<unknown> {
    switch (call[0]) {
      case 'acquire': {
        const lock = await this.#locks.acquire({ ...call[1], signal: signalOf() });
        if (lock !== undefined) this.#track(lock);
        return lock;
      }
      case 'renew': {
        const endsAt = await this.#locks.renew(call[1], call[2]);
        if (this.#held.has(call[1].id)) this.#track({ ...call[1], endsAt });
        return endsAt;
      }
      case 'release':
        await this.#locks.release(call[1]);
        this.#held.delete(call[1].id);
        return undefined;
      case 'stateOf':
        return this.#locks.stateOf(call[1]);
      case 'list':
        return this.#locks.list(call[1]);
    }
  }

  /** The deliveries count, as they do after a restart. A lock that cannot be ended now has ended already, or ends by its time. */
  async expireAll(): Promise<void> {
    const held = [...this.#held.values()];
    this.#held.clear();
    await Promise.allSettled(held.map((lock) => this.#locks.renew(lock, 0)));
  }

  /** Expired locks are forgotten each time the number of locks has doubled, so the cost for each lock is constant. */
  #track(lock: AcquiredLock): void {
    this.#held.set(lock.id, lock);
    if (this.#held.size < this.#pruneAt) return;
    const now = this.#clock.now();
    for (const { id, endsAt } of this.#held.values()) if (endsAt <= now) this.#held.delete(id);
    this.#pruneAt = Math.max(2 * this.#held.size, PARTITION_LIMITS.leasesUncheckedMax);
  }
}
