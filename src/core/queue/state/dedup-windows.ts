import { DeadlineHeap } from '../../../base/deadline-heap.js';
import { LinkedMap } from '../../../base/linked-map.js';
import type { DeadlineSource } from '../../../base/scheduler.js';
import type { DedupEntry, Family } from './grouped-queue.js';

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
  /** By queue id: when the queue's window is swept next. */
  readonly #ends = new DeadlineHeap();

  /** The first send with this id, while its window lasts. */
  recall(family: Family, dedupId: string | undefined, now: number): DedupEntry | undefined {
    if (dedupId === undefined || family.settings.dedupWindowMs === 0) return undefined;
    const known = family.dedup.get(dedupId);
    return known === undefined || known.at + family.settings.dedupWindowMs <= now ? undefined : known;
  }

  /** Adds an accepted id and removes ids that have expired. */
  remember(family: Family, dedupId: string, entry: DedupEntry): void {
    this.restore(family, dedupId, entry);
    this.#expire(family, entry.at);
  }

  /** Adds an id from a checkpoint. */
  restore(family: Family, dedupId: string, entry: DedupEntry): void {
    const { dedup, base } = family;
    const before = dedup.size;
    dedup.set(dedupId, entry);
    this.count += dedup.size - before;
    if (this.#ends.of(base.id) === undefined)
      this.#ends.set(base.id, entry.at + family.settings.dedupWindowMs);
  }

  /** Removes the id of a message that could not be stored. */
  forget(family: Family, dedupId: string, sequence: number): void {
    if (family.dedup.get(dedupId)?.sequence === sequence) this.#delete(family, dedupId);
  }

  /** Removes all ids of a queue. */
  clear(family: Family): void {
    this.count -= family.dedup.size;
    family.dedup = new LinkedMap();
    this.#ends.remove(family.base.id);
  }

  /** Expires ids when nothing is sent. `familyOf` finds a grouped queue by the id of its base. */
  source(familyOf: (id: number) => Family | undefined): DeadlineSource {
    const ends = this.#ends;
    const run = (now: number): void => {
      for (let id = ends.pop(now); id >= 0; id = ends.pop(now)) {
        const family = familyOf(id);
        if (family === undefined) continue;
        this.#expire(family, now);
        const { oldest } = family.dedup;
        if (oldest === undefined) continue;
        const expiresAt = oldest[1].at + family.settings.dedupWindowMs;
        ends.set(id, expiresAt <= now ? now + 1 : Math.max(expiresAt, now + SWEEP_EVERY_MS));
      }
    };
    return { deadlines: ends, run };
  }

  #delete(family: Family, dedupId: string): void {
    if (family.dedup.delete(dedupId)) this.count--;
  }

  #expire(family: Family, now: number): void {
    const cutoff = now - family.settings.dedupWindowMs;
    for (let left = EXPIRED_PER_STEP_MAX; left > 0; left--) {
      const { oldest } = family.dedup;
      if (oldest === undefined || oldest[1].at > cutoff) return;
      this.#delete(family, oldest[0]);
    }
  }
}
