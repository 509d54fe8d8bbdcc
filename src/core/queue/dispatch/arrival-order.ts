import type { CoreContext } from '../../core-context.ts';
import { dropsHead } from '../state/bounds.ts';
import { hasWaitingConsumer } from '../limits/demand.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { State } from '../state/message-table.ts';
import type { QueueLimits } from '../limits/queue-limits.ts';

/**
 * The most new messages whose order of arrival is kept during a pause, because each dispatch goes through them again. If
 * there are more, they count as waiting, and their priorities apply.
 */
const KEPT_IN_ORDER_MAX = 256;

interface Parts {
  readonly limits: QueueLimits;
  /** Dispatches from the queue. Returns whether its limits apply now. */
  readonly serve: (queue: GroupedQueue) => boolean;
}

/**
 * Offers messages that were enqueued together to consumers one by one, in the order in which they were sent, and applies the
 * length limit after each. A priority counts only among messages that are already waiting. The same is done for new messages
 * that may push expired messages to the front.
 */
export class ArrivalOrder {
  readonly #core: CoreContext;
  readonly #parts: Parts;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
  }

  /** Dispatches from a queue that has `newlyEnqueued` messages. */
  serve(queue: GroupedQueue, newlyEnqueued: readonly number[]): void {
    queue.newlyEnqueued = undefined;
    const rest = this.#mattersFor(queue, newlyEnqueued) ? this.#serveSingly(queue, newlyEnqueued) : undefined;
    if (rest === undefined && this.#parts.serve(queue)) return;
    const unserved = rest ?? newlyEnqueued;
    if (unserved.length <= KEPT_IN_ORDER_MAX) this.#keep(queue, unserved);
  }

  /** Leaves messages to the dispatch that follows the pause. */
  #keep(queue: GroupedQueue, slots: readonly number[]): void {
    const kept = this.#readyOf(queue, slots);
    if (kept.length > 0) queue.newlyEnqueued = [...kept, ...(queue.newlyEnqueued ?? [])];
  }

  #mattersFor(queue: GroupedQueue, slots: readonly number[]): boolean {
    const { table } = this.#core.queues;
    const { expiry } = queue;
    if (queue.hasGroupKey) return false;
    const level = table.priority(slots[0] as number);
    const mayUncoverExpired =
      expiry !== undefined && this.#parts.limits.mayBeOverLength(queue) && table.extras.size > 0;
    if (!mayUncoverExpired && slots.every((slot) => table.priority(slot) === level)) return false;
    const hasExpired =
      expiry !== undefined &&
      slots.some((slot) => table.extras.get(slot)?.expiresAt === table.enqueuedAt(slot));
    return hasExpired || dropsHead(queue.settings) || hasWaitingConsumer(queue);
  }

  #readyOf({ base }: GroupedQueue, slots: readonly number[]): number[] {
    const { table } = this.#core.queues;
    return [...new Set(slots)].filter(
      (slot) => table.state(slot) === State.ready && table.queue(slot) === base.id,
    );
  }

  /**
   * Takes the new messages out of the queue, and puts them back one by one with a dispatch after each. If dispatch pauses,
   * returns the messages that it has not finished with.
   */
  #serveSingly(queue: GroupedQueue, newlyEnqueued: readonly number[]): readonly number[] | undefined {
    const store = this.#core.queues;
    const { base, priorityTurns } = queue;
    const slots = this.#readyOf(queue, newlyEnqueued);
    for (const slot of slots) store.pick(base, slot);
    queue.priorityTurns = priorityTurns;
    let pausedAt = -1;
    // A dispatch that each step scheduled would repeat this loop for as long as a pause lasts.
    queue.dispatchInSteps(() => {
      for (const [i, slot] of slots.entries()) {
        if (base.deleted) store.discardPicked(slot);
        else store.putBack(base, slot);
        if (base.deleted || pausedAt >= 0) continue;
        if (!this.#parts.serve(queue)) pausedAt = i;
        else if (!queue.base.deleted) this.#parts.limits.applyAfterOffer(queue, slot);
      }
    });
    // Schedule a dispatch for the messages that a consumer's callback or a dead letter has added meanwhile.
    if (queue.newlyEnqueued !== undefined) store.touch(queue);
    return pausedAt < 0 ? undefined : slots.slice(pausedAt);
  }
}
