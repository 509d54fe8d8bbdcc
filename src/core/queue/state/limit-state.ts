import type { GroupedQueue } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import type { Pause } from './pauses.ts';

/** Why a queue's dispatch has paused, and whether it has lagged for so long that the queue's limits apply nevertheless. */
export interface PauseStatus {
  readonly reason: Pause;
  readonly isOverdue: boolean;
}

/** What the store tells `QueueLimits`, and what anyone may ask it. Nothing here removes a message. */
export interface LimitState {
  /** A member of a queue that drops its oldest messages has grown, or its limit has changed. */
  noteGrowth(member: Queue): void;
  /** A message has become ready, or is about to. If its TTL is very short, it is offered to waiting receivers before it can expire. */
  noteNew(queue: GroupedQueue, slot: number): void;
  noteLeased(queue: GroupedQueue, slot: number): void;
  /** Undefined unless the queue's last dispatch has paused. */
  pauseOf(queue: GroupedQueue): PauseStatus | undefined;
  /** Whether messages may have to leave the queue once its dispatch has finished. */
  awaitsDispatch(queue: GroupedQueue): boolean;
  /** Whether `noteGrowth` has been called since the queue was last trimmed. */
  mayBeOverLength(queue: GroupedQueue): boolean;
  /** The number of messages that `noteNew` keeps from expiring. */
  unofferedCount(queue: GroupedQueue): number;
}
