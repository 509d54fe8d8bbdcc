import { NOT_HELD_RETRY_MS, type CoreContext } from '../../core-context.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Stop } from '../state/pauses.ts';

/**
 * How often paused queues are dispatched again. A pause that ends resumes its queue by itself, so the poll only finds the
 * pauses that are overdue, and the receivers that have stalled.
 */
const POLL_MS = 500;

/** Makes sure that a queue whose dispatch has paused is dispatched again. */
export class PausedQueues {
  readonly #core: CoreContext;
  readonly #limits: QueueLimits;
  readonly #serveDirty: () => void;
  #pollsAt = Infinity;
  /** The whole partition has paused, and its queues wait for `resume`. */
  isSuspended = false;

  constructor(core: CoreContext, limits: QueueLimits, serveDirty: () => void) {
    this.#core = core;
    this.#limits = limits;
    this.#serveDirty = serveDirty;
  }

  /** Reports why the queue's dispatch has stopped. Returns whether its limits apply now. The caller must poke the scheduler. */
  report(queue: GroupedQueue, stop: Stop): boolean {
    if (stop !== 'finished') this.#pollAfter(stop === 'leadership' ? NOT_HELD_RETRY_MS : POLL_MS);
    return this.#limits.endDispatch(queue, stop);
  }

  /** No queue of the partition can be served now. */
  suspend(reason: 'journal' | 'leadership'): void {
    for (const queue of this.#core.queues.takeDirty()) {
      queue.markClean();
      this.isSuspended = true;
      this.report(queue, reason);
    }
    this.#core.scheduler.poke();
  }

  /** Marks the paused queues as dirty. */
  resume(): void {
    this.isSuspended = false;
    for (const queue of this.#limits.pausedQueues()) this.#core.queues.touch(queue);
  }

  #pollAfter(ms: number): void {
    const pollsAt = this.#core.clock.now() + ms;
    if (this.#pollsAt <= pollsAt) return;
    this.#pollsAt = pollsAt;
    this.#core.timeouts.set(pollsAt, () => {
      if (this.#pollsAt !== pollsAt) return;
      this.#pollsAt = Infinity;
      this.resume();
      this.#serveDirty();
    });
  }
}
