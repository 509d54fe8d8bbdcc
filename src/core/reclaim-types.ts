import type { ChannelName } from './channel-name.ts';
import type { AcquiredLock } from './lock-types.ts';
import type { LeaseToken } from './queue-types.ts';
import type { NamedConsumer } from './waiting-types.ts';
import type { PlainCause } from './lease-ends.ts';

export type ReclaimedLock = AcquiredLock & NamedConsumer;

export interface ReclaimedLease extends LeaseToken {
  /** Absent if it has no deadline. */
  readonly endsAt?: number;
}

/** The journal entry of a numbered send whose message was dispatched before that entry was committed. */
export interface EarlyEntry {
  readonly queue: ChannelName;
  readonly bytes: Uint8Array;
}

/** The node that a delivery went to. The cluster adds what else it needs to know. */
export interface LeaseHolder {
  readonly node: string;
  /** Why a lease ends at its deadline: `expired` only if its client has had the message. A promise must not reject. */
  causeOfExpiry(): PlainCause | Promise<PlainCause>;
}

/**
 * Which node of a cluster holds each lease. A new leader knows no holders, so the leases that it finds in its journal stay in flight until
 * `requeueRest`. Nothing may be dispatched before that, because the journal can lack the last deliveries.
 */
export interface NodeLeases {
  assign(holder: LeaseHolder, deliveries: readonly LeaseToken[]): void;
  /** Until `requeueRest`, it writes the entries that the journal lacks, and puts their messages in flight. Call it before `reclaim`. */
  restoreEntries(entries: readonly EarlyEntry[]): void;
  /**
   * Gives a node its leases back, and returns those that have ended. Until `requeueRest`, it also restores the locks, and the deliveries that the
   * journal lacks.
   */
  reclaim(
    holder: LeaseHolder,
    leases: readonly ReclaimedLease[],
    locks: readonly ReclaimedLock[],
  ): readonly LeaseToken[];
  /** Until `requeueRest`, it notes leases that have reached a node. Under the locks in `onlyThese`, a lease that no node names is requeued. */
  keepUnderLocks(leases: readonly LeaseToken[], onlyThese: readonly ReclaimedLock[]): void;
  /** A lease is endless if it has neither a deadline nor a lock. */
  find(test: (holder: LeaseHolder, isEndless: boolean) => boolean): readonly LeaseToken[];
  /** Whether the token names an endless lease that this node does not hold. After a crash, two nodes can have the same token. */
  isForeign(node: string, token: LeaseToken): boolean;
  /** During a take-over: whether the answer to a call on this lease may depend on a claim that has yet to come. */
  awaitsClaim(token: LeaseToken): boolean;
  /** Requeues the endless leases that nobody has reclaimed, and those that `keepUnderLocks` says. */
  requeueRest(): void;
}
