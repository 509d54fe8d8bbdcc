import type { GroupedQueue } from '../state/grouped-queue.ts';

/**
 * Pauses a queue's dispatch while messages are on their way back to it, so that no later message overtakes them. They belong
 * to a consumer that has left, or to a requeue that waits for a write.
 */
export class HandOvers {
  readonly #pending = new Map<GroupedQueue, Promise<void>>();
  readonly #resume: (queue: GroupedQueue) => void;

  constructor(resume: (queue: GroupedQueue) => void) {
    this.#resume = resume;
  }

  /** Pauses the queue until `returned` has resolved or rejected. */
  add(queue: GroupedQueue, returned: Promise<unknown>): void {
    const all = Promise.allSettled([this.#pending.get(queue), returned]).then(() => {
      if (this.#pending.get(queue) !== all) return;
      this.#pending.delete(queue);
      if (!queue.base.deleted) this.#resume(queue);
    });
    this.#pending.set(queue, all);
  }

  /** Resolves when the messages that are on their way now are back. Undefined if there are none. */
  pending(queue: GroupedQueue): Promise<void> | undefined {
    return this.#pending.size === 0 ? undefined : this.#pending.get(queue);
  }
}
