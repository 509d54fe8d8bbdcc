import type { Clock } from '../../base/clock.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type {
  AcquiredLock,
  AcquireRequest,
  GroupListRequest,
  GroupLock,
  GroupLocks,
} from '../../core/lock-types.ts';
import type { ReclaimedLock } from '../../core/reclaim-types.ts';

/** How many locks are tracked before the expired ones are looked for. */
const LOCKS_UNCHECKED_MAX = 16_384;

/**
 * Passes lock calls on, and remembers the locks that they hold. A node needs that to reclaim its locks from a new leader, and a leader to
 * end the locks of a node that is gone.
 */
export class TrackedLocks implements GroupLocks {
  readonly #locks: GroupLocks;
  readonly #clock: Clock;
  readonly #keptMs: number;
  /** By id, with the end that was last seen here. */
  readonly #held = new Map<string, ReclaimedLock>();
  #pruneAt = LOCKS_UNCHECKED_MAX;

  /** `clock` gives message time. A lock is remembered for `keptMs` after its end, because a call on it may still be waiting. */
  constructor(locks: GroupLocks, clock: Clock, keptMs: number) {
    this.#keptMs = keptMs;
    this.#locks = locks;
    this.#clock = clock;
  }

  async acquire(request: AcquireRequest): Promise<AcquiredLock | undefined> {
    const lock = await this.#locks.acquire(request);
    if (lock !== undefined)
      this.track({ ...lock, consumer: request.consumer, connection: request.connection });
    return lock;
  }

  async renew(lock: GroupLock, lockMs: number): Promise<number> {
    if (!(lockMs > 0)) return this.#locks.renew(lock, lockMs).finally(() => this.forget(lock));
    const endsAt = await this.#locks.renew(lock, lockMs);
    const held = this.#held.get(lock.id);
    if (held !== undefined) this.track({ ...held, endsAt });
    return endsAt;
  }

  /** A lock whose release fails ends by its time, or with its leader. */
  release(lock: GroupLock): Promise<void> {
    return this.#locks.release(lock).finally(() => this.forget(lock));
  }

  stateOf(lock: GroupLock): Promise<Uint8Array | undefined> {
    return this.#locks.stateOf(lock);
  }

  list(request: GroupListRequest): Promise<readonly ChannelName[]> {
    return this.#locks.list(request);
  }

  /** The locks that have not expired, or only within `keptMs`. */
  held(): readonly ReclaimedLock[] {
    const keptSince = this.#clock.now() - this.#keptMs;
    for (const { id, endsAt } of this.#held.values()) if (endsAt <= keptSince) this.#held.delete(id);
    return [...this.#held.values()];
  }

  /** Expired locks are forgotten each time the number of locks has doubled, so the cost for each lock is constant. */
  track(lock: ReclaimedLock): void {
    this.#held.set(lock.id, lock);
    if (this.#held.size >= this.#pruneAt)
      this.#pruneAt = Math.max(2 * this.held().length, LOCKS_UNCHECKED_MAX);
  }

  forget({ id }: GroupLock): void {
    this.#held.delete(id);
  }

  async releaseAll(): Promise<void> {
    await Promise.allSettled([...this.#held.values()].map((lock) => this.release(lock)));
  }
}
