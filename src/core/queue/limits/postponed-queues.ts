import { Slice } from '../../../base/slices.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';

/** The queues that have more to dispatch or to drop than one turn of the event loop has time for. */
export class PostponedQueues {
  readonly #slice = new Slice();
  readonly #waiting = new Set<GroupedQueue>();
  readonly #resume: (groupedQueue: GroupedQueue) => void;

  constructor(resume: (groupedQueue: GroupedQueue) => void) {
    this.#resume = resume;
  }

  /** Returns true if there is no time for another step. The queue is then resumed in a later turn. */
  postpones(groupedQueue: GroupedQueue): boolean {
    if (this.#waiting.has(groupedQueue)) return true;
    if (!this.#slice.isSpent()) return false;
    this.#waiting.add(groupedQueue);
    void this.#slice.next().then(() => {
      this.#waiting.delete(groupedQueue);
      if (!groupedQueue.base.deleted) this.#resume(groupedQueue);
    });
    return true;
  }
}
