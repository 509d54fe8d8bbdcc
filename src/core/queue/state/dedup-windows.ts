import type { Clock } from '../../../base/clock.ts';
import { DeadlineHeap } from '../../../base/deadline-heap.ts';
import { LinkedMap } from '../../../base/linked-map.ts';
import type { DeadlineSource } from '../../../base/scheduler.ts';
import type { DedupEntry, GroupedQueue } from './grouped-queue.ts';

/** Shortest time between two sweeps of a window that has no expired ids left. */
const SWEEP_EVERY_MS = 1000;
/** Most expired ids that one step removes from a window, so that the event loop is not blocked. */
export const EXPIRED_PER_STEP_MAX = 20_000;

/**
 * The deduplication ids that queues have accepted. An id is kept for its whole window and is never evicted early: ids count towards the
 * memory budget, and `Admission` refuses sends while that is used up.
 */
export class DedupWindows {
  /** Ids in all windows. */
  count = 0;
  /** How often an id was removed because its message could not be stored. */
  forgotten = 0;
  /** By queue id: when the queue's window is swept next. */
  readonly #ends = new DeadlineHeap();
  readonly #clock: Clock | undefined;

  constructor(clock?: Clock) {
    this.#clock = clock;
  }

  /** The first send with this id, while its window lasts. */
  recall(groupedQueue: GroupedQueue, dedupId: string | undefined, now: number): DedupEntry | undefined {
    if (dedupId === undefined || groupedQueue.settings.dedupWindowMs === 0) return undefined;
    const known = groupedQueue.dedup.get(dedupId);
    return known === undefined || this.#endOf(groupedQueue, known) <= now ? undefined : known;
  }

  /** Adds an accepted id and removes ids that have expired. */
  remember(groupedQueue: GroupedQueue, dedupId: string, entry: DedupEntry): void {
    this.restore(groupedQueue, dedupId, entry);
    this.#expire(groupedQueue, entry.at);
  }

  /** Adds an id from a checkpoint. */
  restore(groupedQueue: GroupedQueue, dedupId: string, entry: DedupEntry): void {
    const { dedup, base } = groupedQueue;
    const before = dedup.size;
    dedup.set(dedupId, entry);
    this.count += dedup.size - before;
    if (this.#ends.of(base.id) === undefined)
      this.#ends.set(base.id, entry.at + groupedQueue.settings.dedupWindowMs);
  }

  /** Removes the id of a message that could not be stored. */
  forget(groupedQueue: GroupedQueue, dedupId: string, sequence: number): void {
    if (groupedQueue.dedup.get(dedupId)?.sequence !== sequence) return;
    this.#delete(groupedQueue, dedupId);
    this.forgotten++;
  }

  /** Removes all ids of a queue. */
  clear(groupedQueue: GroupedQueue): void {
    this.count -= groupedQueue.dedup.size;
    groupedQueue.dedup = new LinkedMap();
    this.#ends.remove(groupedQueue.base.id);
  }

  /** Expires ids when nothing is sent. `groupedQueueOf` finds a grouped queue by the id of its base. */
  source(groupedQueueOf: (id: number) => GroupedQueue | undefined): DeadlineSource {
    const ends = this.#ends;
    const run = (now: number): void => {
      for (let id = ends.pop(now); id >= 0; id = ends.pop(now)) {
        const groupedQueue = groupedQueueOf(id);
        if (groupedQueue === undefined) continue;
        this.#expire(groupedQueue, now);
        const { oldest } = groupedQueue.dedup;
        if (oldest === undefined) continue;
        const expiresAt = this.#endOf(groupedQueue, oldest[1]);
        ends.set(id, expiresAt <= now ? now + 1 : Math.max(expiresAt, now + SWEEP_EVERY_MS));
      }
    };
    return { deadlines: ends, run };
  }

  /**
   * When an id leaves its window. While expiry is suspended, the id lasts until this node has itself seen a whole window
   * pass. Keeping it for longer would drop new messages that reuse the id.
   */
  #endOf({ settings }: GroupedQueue, { at }: DedupEntry): number {
    return Math.max(at, this.#clock?.expirySuspendedAt ?? at) + settings.dedupWindowMs;
  }

  #delete(groupedQueue: GroupedQueue, dedupId: string): void {
    if (groupedQueue.dedup.delete(dedupId)) this.count--;
  }

  #expire(groupedQueue: GroupedQueue, now: number): void {
    for (let left = EXPIRED_PER_STEP_MAX; left > 0; left--) {
      const { oldest } = groupedQueue.dedup;
      if (oldest === undefined || this.#endOf(groupedQueue, oldest[1]) > now) return;
      this.#delete(groupedQueue, oldest[0]);
    }
  }
}
