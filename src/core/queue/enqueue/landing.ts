import type { CoreContext } from '../../core-context.js';
import { countDrops } from '../reports/drops.js';
import type { Queue } from '../state/grouped-queue.js';

/** Where a message comes from decides whether it counts as sent, and whether it is a drop if its queue is deleted before it arrives. */
const ORIGINS = {
  /** Its sender is told. */
  sender: { isSent: true, isDropped: false },
  /** A log's fan-out, or another partition's outbox. */
  relay: { isSent: true, isDropped: true },
  /** Another queue of this partition. */
  move: { isSent: false, isDropped: true },
} as const;

export type Origin = keyof typeof ORIGINS;

/** Enqueues a message that is now durable. Returns false if its queue has been deleted meanwhile. */
export function landArrival(core: CoreContext, queue: Queue, slot: number, origin: Origin): boolean {
  if (queue.deleted) {
    if (ORIGINS[origin].isDropped) countDrops(core, queue, 'deleted');
    core.queues.abandon(queue, slot);
    return false;
  }
  core.queues.land(queue, slot);
  if (ORIGINS[origin].isSent) queue.groupedQueue.sent++;
  return true;
}

/** Discards a message whose write has failed. */
export function abandonArrival({ queues }: CoreContext, queue: Queue, slot: number): void {
  // Its entry may have held a reservation.
  queue.groupedQueue.reservedBelow = 0;
  queues.abandon(queue, slot);
  queues.dropIfEmpty(queue);
}
