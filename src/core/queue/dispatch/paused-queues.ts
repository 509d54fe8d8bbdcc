import { NOT_HELD_RETRY_MS, type CoreContext } from '../../core-context.ts';
import { hasWaitingReceiver } from '../limits/demand.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { noteFinished, notePause, type Finished, type Stop } from '../state/pauses.ts';

/**
 * How often paused queues are dispatched again. A pause that ends resumes its queue by itself, so the poll only finds the
 * pauses that are overdue or that nobody waits for any more.
 */
const POLL_MS = 1000;

/** Records why each queue's dispatch has stopped, and makes sure that a paused one runs again. */
export class PausedQueues {
  readonly #core: CoreContext;
  readonly #serveDirty: () => void;
  readonly #queues = new Set<GroupedQueue>();
  #pollsAt = Infinity;
  /** The whole partition has paused, and its queues wait for `resume`. */
  isSuspended = false;

  constructor(core: CoreContext, serveDirty: () => void) {
    this.#core = core;
    this.#serveDirty = serveDirty;
  }

  /**
   * Records why the queue's dispatch has stopped. Returns the queue if its TTL and length limits apply now. The caller must
   * poke the scheduler.
   */
  report(queue: GroupedQueue, stop: Stop): Finished | undefined {
    if (stop === 'finished') {
      if (queue.pause !== undefined) this.#queues.delete(queue);
      return noteFinished(queue);
    }
    const now = this.#core.clock.now();
    this.#queues.add(queue);
    this.#pollAfter(now, stop === 'leadership' ? NOT_HELD_RETRY_MS : POLL_MS);
    const isAwaited = queue.pause?.since !== undefined || hasWaitingReceiver(queue);
    return notePause(queue, stop, { now, isAwaited });
  }

  /** No queue of the partition can be served now. */
  suspend(reason: 'journal' | 'leadership'): void {
    for (const queue of this.#core.queues.dirty.splice(0)) {
      queue.dirty = false;
      this.isSuspended = true;
      this.report(queue, reason);
    }
    this.#core.scheduler.poke();
  }

  /** Marks the paused queues as dirty. */
  resume(): void {
    this.isSuspended = false;
    for (const queue of this.#queues) {
      if (queue.base.deleted) this.#queues.delete(queue);
      else this.#core.queues.touch(queue);
    }
  }

  #pollAfter(now: number, ms: number): void {
    if (this.#pollsAt <= now + ms) return;
    const pollsAt = (this.#pollsAt = now + ms);
    this.#core.timeouts.set(pollsAt, () => {
      if (this.#pollsAt !== pollsAt) return;
      this.#pollsAt = Infinity;
      this.resume();
      this.#serveDirty();
    });
  }
}
