import type { AcquiredLock } from './lock-types.js';
import type { LeaseToken } from './queue-types.js';
import type { NamedConsumer } from './waiting-types.js';

export type ReclaimedLock = AcquiredLock & NamedConsumer;

/**
 * The leases without a deadline that a partition's new leader finds in its journal. Their holders may still be connected to other nodes, so
 * they stay in flight until `requeueRest`. Nothing may be dispatched before that, because the journal can lack the last deliveries.
 */
export interface InheritedLeases {
  /** Keeps these leases and locks, and restores the deliveries that the journal lacks. It does nothing after `requeueRest`. */
  reclaim(tokens: readonly LeaseToken[], locks: readonly ReclaimedLock[]): void;
  /** Leases the messages that the former leader requeued because it did not get these acknowledgements, and returns their new tokens. */
  leaseAgain(acknowledged: readonly LeaseToken[]): readonly LeaseToken[];
  /** Requeues the messages that nobody has reclaimed. */
  requeueRest(): void;
}
