/*
 * Each dispatch of a queue ends with a `Stop` that says why it stopped. `QueueLimits` needs the reason, because a length limit must not
 * remove a message that a waiting receiver would have got, had dispatch not paused (ADR-0098).
 */

/** The longest time for which dispatch may lag behind while it keeps the queue's limits from applying. */
export const DISPATCH_LAG_MS_MAX = 5000;

/** A receiver whose connection has had no room for a message for this long is stalled. Dispatch no longer pauses for it. */
export const STALLED_AFTER_MS = 1000;

/**
 * The reasons for which dispatch stops although a receiver may want a ready message. `DISPATCH_LAG_MS_MAX` applies to all but the
 * `exclusive` ones. A `receiver` pause also ends when its receiver is stalled.
 */
export const PAUSES = {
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
  /** An ordered group waits until an acknowledgement is durable, or for one that another node sends by itself. */
  acknowledging: 'bounded',
  /** Earlier messages are on their way back to the queue. See `HandOvers`. */
  returning: 'bounded',
  /** A consumer's credit is on its way. See `ConsumeRequest.pendingCredit`. */
  credit: 'receiver',
  /** A connection has to write out what it has: its window of bytes is used up, or the memory account allows it no more. */
  output: 'receiver',
  /** The journal is far behind. It accepts no messages meanwhile. */
  journal: 'exclusive',
  /** Another node may have become the leader. No messages are accepted meanwhile. */
  leadership: 'exclusive',
  /** A rewind is about to replace the messages. */
  rewind: 'exclusive',
} as const satisfies Record<string, 'bounded' | 'receiver' | 'exclusive'>;

export type Pause = keyof typeof PAUSES;

/** Why dispatch has stopped. `finished`: no waiting receiver can take any of the ready messages. */
export type Stop = Pause | 'finished';

/** A consumer or a waiting receive. */
export interface MayStall {
  /** Unix ms since when dispatch has found no room in its connection. Undefined once there is room again. */
  blockedSince: number | undefined;
}

export function isStalled({ blockedSince }: MayStall, now: number): boolean {
  return blockedSince !== undefined && now - blockedSince >= STALLED_AFTER_MS;
}

/** Notes that the receiver's connection has no room. Returns whether dispatch should still pause for it. */
export function noteBlocked(receiver: MayStall, now: number): boolean {
  // A test can set the clock back.
  receiver.blockedSince = Math.min(receiver.blockedSince ?? now, now);
  return !isStalled(receiver, now);
}
