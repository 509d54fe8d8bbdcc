import type { ChannelName } from './channel-name.ts';
import type { Receiver } from './queue-types.ts';

/** The right to work on one message group: plain data, valid through every node. It ends with its acquirer's node. */
export interface GroupLock {
  /** The queue, never an alias. */
  readonly queue: ChannelName;
  /** The group's channel, `{queue}{separator}{group}`. */
  readonly group: ChannelName;
  readonly id: string;
}

export interface AcquiredLock extends GroupLock {
  /** Unix ms, on message time. */
  readonly endsAt: number;
}

export interface AcquireRequest extends Receiver {
  /** A queue with ordered groups. */
  readonly channel: ChannelName;
  /** The channel of the wanted group, which may be empty. Absent: the next free group that has a ready message. */
  readonly group?: ChannelName | undefined;
  readonly lockMs: number;
  /** How long to wait for a next free group, in real time. A named group is never waited for. */
  readonly waitMs: number;
  /** Aborting resolves with undefined, and leaves no lock behind. */
  readonly signal?: AbortSignal | undefined;
}

export interface GroupListRequest {
  readonly channel: ChannelName;
  /** Unix ms. Present: only the groups whose state was set after this time. Absent: those that have messages or state. */
  readonly stateSetAfter?: number | undefined;
  readonly skip: number;
  readonly max: number;
}

/**
 * Gives one receiver a message group for a time. Only requests that carry the lock get the group's messages: in order, and with any
 * number in flight. Their leases last as long as the lock. Receivers without a lock are served from the other groups as usual, and a
 * group cannot be locked while they have a message of it in flight.
 *
 * A call with a lock that has ended rejects with `lease-lost`, and so does a receive that is waiting when it ends.
 */
export interface GroupLocks {
  /** Undefined if the named group is taken, or if no group became free in time. A release that has reached any node comes first. */
  acquire(request: AcquireRequest): Promise<AcquiredLock | undefined>;
  /**
   * The lock ends `lockMs` from now, or at once for 0. Resolves with that time. When a lock expires, its messages return, and their
   * deliveries count.
   */
  renew(lock: GroupLock, lockMs: number): Promise<number>;
  /** Ends the lock, if it is still held. Its messages return to their places, and their deliveries do not count. */
  release(lock: GroupLock): Promise<void>;
  /** The bytes that `Commit.states` last stored for the group. They are durable, and outlive its messages and locks. */
  stateOf(lock: GroupLock): Promise<Uint8Array | undefined>;
  /** The channels of groups, sorted. */
  list(request: GroupListRequest): Promise<readonly ChannelName[]>;
}
