import type { CoreContext } from '../../core-context.ts';
import { countDrops } from '../reports/drops.ts';
import type { Queue } from '../state/queue.ts';

interface OriginRules {
  /** Whether it counts in its queue's `sent`. Otherwise it counts in `movedIn`. */
  readonly isSent: boolean;
  /** Whether it counts as a drop if its queue is deleted before it arrives. */
  readonly isDropped: boolean;
  /**
   * Whether the message's content goes into the journal even if its queue is not durable. It must not stay in memory,
   * because it has passed no check of the memory limit.
   */
  readonly staysInJournal: boolean;
}

/** Where a message comes from. */
export const ORIGINS = {
  /** A client's send. Its sender is told if the queue is deleted. */
  sender: { isSent: true, isDropped: false, staysInJournal: false },
  /** A log's fan-out, or a send through another partition's outbox. */
  relay: { isSent: true, isDropped: true, staysInJournal: false },
  /** Another queue of any partition. */
  move: { isSent: false, isDropped: true, staysInJournal: false },
  /** A dead letter's route. */
  route: { isSent: false, isDropped: true, staysInJournal: true },
  /** See `DeadLetterCopy.isSpare`. */
  spare: { isSent: false, isDropped: false, staysInJournal: true },
} as const satisfies Record<string, OriginRules>;

export type Origin = keyof typeof ORIGINS;

/** Enqueues a message that is now durable. Returns false if its queue has been deleted meanwhile. */
export function landArrival(core: CoreContext, queue: Queue, slot: number, origin: Origin): boolean {
  if (queue.deleted) {
    if (ORIGINS[origin].isDropped) countDrops(core, queue, 'deleted');
    core.queues.abandon(queue, slot);
    return false;
  }
  core.queues.enqueue(queue, slot);
  if (ORIGINS[origin].isSent) queue.groupedQueue.sent++;
  else queue.groupedQueue.movedIn++;
  return true;
}

/** Discards a message whose write has failed. */
export function abandonArrival({ queues }: CoreContext, queue: Queue, slot: number): void {
  // Forget the queue's reserved sequences, because the failed entry may have held their reservation.
  queue.groupedQueue.reservedBelow = 0;
  queues.abandon(queue, slot);
  queues.dropIfEmpty(queue);
}
