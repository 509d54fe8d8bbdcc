/*
 * A length limit or a TTL must not remove a message that a waiting receiver would have got, had dispatch not paused
 * (ADR-0098). So each dispatch of a queue ends with a `Stop` that says why it stopped, and the code that trims or expires a
 * queue requires a `Finished`, which only this file makes.
 */
import { expiryTime } from '../../../base/expiry.ts';
import type { Clock } from '../../../base/clock.ts';
import type { GroupedQueue } from './grouped-queue.ts';

/** The longest time for which dispatch may lag behind while it keeps the queue's limits from applying. */
export const DISPATCH_LAG_MS_MAX = 5000;

/**
 * The reasons for which dispatch stops although a receiver may want a ready message. `DISPATCH_LAG_MS_MAX` applies to the `bounded` ones. During
 * an `exclusive` one, nothing may remove messages however long it takes.
 */
const PAUSES = {
  /** The group sorter waits for the disk or for its next slice. */
  sorting: 'bounded',
  /** A selector waits for the disk or for its next slice. */
  selecting: 'bounded',
  /** Earlier messages for the same connection or group are being read from the disk. */
  loading: 'bounded',
  /** The queue has used up its time in this turn of the event loop. */
  slice: 'bounded',
  /** More expired messages are at the front than one dispatch removes. */
  expiring: 'bounded',
  /** A consumer's credit is on its way. See `ConsumeRequest.pendingCredit`. */
  credit: 'bounded',
  /** A connection has to write out what it has: its window of bytes is used up, or the memory account allows it no more. */
  output: 'bounded',
  /** An ordered group waits until an acknowledgement is durable, or for one that another node sends by itself. */
  acknowledging: 'bounded',
  /** The journal is far behind. It accepts no messages meanwhile. */
  journal: 'exclusive',
  /** Another node may have become the leader. No messages are accepted meanwhile. */
  leadership: 'exclusive',
  /** A rewind is about to replace the messages. */
  rewind: 'exclusive',
} as const satisfies Record<string, 'bounded' | 'exclusive'>;

export type Pause = keyof typeof PAUSES;

/** Why dispatch has stopped. `finished`: no waiting receiver can take any of the ready messages. */
export type Stop = Pause | 'finished';

declare const FINISHED: unique symbol;

/**
 * A queue whose dispatch has finished, or has lagged for longer than `DISPATCH_LAG_MS_MAX`. It is valid only until something
 * else changes the queue, so use it at once.
 */
export type Finished = GroupedQueue & { readonly [FINISHED]: true };

/** The state of a queue from the first pause of its dispatch until that finishes. */
export interface PausedDispatch {
  reason: Pause;
  /** Unix ms. A ready message that had not expired at this time is still delivered. Undefined while no receiver waits. */
  since: number | undefined;
  /** Dispatch has caught up with the time `at` when the queue's count of deliveries reaches `delivered`. */
  backlog: { readonly at: number; readonly delivered: number } | undefined;
  isOverdue: boolean;
}

export function noteFinished(queue: GroupedQueue): Finished {
  queue.pause = undefined;
  return queue as Finished;
}

/** Records a pause. Returns the queue if its limits apply nevertheless. */
export function notePause(
  queue: GroupedQueue,
  reason: Pause,
  { now, isAwaited }: { readonly now: number; readonly isAwaited: boolean },
): Finished | undefined {
  const pause = (queue.pause ??= { reason, since: undefined, backlog: undefined, isOverdue: false });
  pause.reason = reason;
  if (isAwaited) pause.since ??= now;
  if (PAUSES[reason] === 'exclusive') return undefined;
  const { backlog } = pause;
  // A test can set the clock back.
  if (backlog === undefined || queue.delivered >= backlog.delivered || now < backlog.at) {
    if (backlog !== undefined) pause.since = Math.min(backlog.at, now);
    pause.backlog = { at: now, delivered: queue.delivered + queue.ready };
  } else if (now >= backlog.at + DISPATCH_LAG_MS_MAX) pause.isOverdue = true;
  return pause.isOverdue ? (queue as Finished) : undefined;
}

/** The result of the queue's last dispatch, unless it needs another one. */
export function stillFinished(queue: GroupedQueue): Finished | undefined {
  const { pause } = queue;
  if (queue.dirty || queue.paused > 0) return undefined;
  const isFinished = pause === undefined || (pause.isOverdue && PAUSES[pause.reason] === 'bounded');
  return isFinished ? (queue as Finished) : undefined;
}

/** Whether expiry is suspended in this queue, because a receiver waits for a paused dispatch. */
export function holdsExpiry({ pause }: GroupedQueue): boolean {
  return pause?.since !== undefined && !pause.isOverdue;
}

/** The time to compare with the TTL or the retention of a ready message of this queue. */
export function readyExpiryTime(clock: Clock, queue: GroupedQueue, now: number): number {
  const time = expiryTime(clock, now);
  return holdsExpiry(queue) ? Math.min(time, queue.pause?.since ?? time) : time;
}
