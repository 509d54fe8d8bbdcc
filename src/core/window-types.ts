import type { Numbered } from './call-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { ConsumerConnection } from './waiting-types.ts';
import type { LeaseEnd } from './lease-ends.ts';

/**
 * A window lets several consumers share a batch log as a queue. It has a state for each offset from the first unfinished record to the
 * last one that was delivered. See docs/adr/0093.
 */
export interface WindowName {
  readonly channel: ChannelName;
  readonly window: string;
}

/** The offsets `[first, end)`. */
export interface OffsetRange {
  readonly first: number;
  readonly end: number;
}

export interface DeliveredRange extends OffsetRange {
  readonly deliveries: number;
}

export interface WindowLease {
  readonly holder: string;
  /** In a cluster: the holder's node. The lease ends when that leaves. */
  readonly node?: string | undefined;
  readonly durationMs: number;
  readonly endsAt: number;
  /** An earlier leader gave this lease, so its expiry is not counted as a delivery. */
  readonly isInherited?: true;
  /** See `WindowLeaseRequest.fetch`. A lease in an old store has none. */
  readonly fetch?: number | undefined;
  /**
   * The lease holds a record's last allowed delivery, and the holder's node has yet to confirm that the holder has got the
   * record.
   */
  readonly isUnconfirmed?: true | undefined;
}

export type GiveUpCause = 'rejected' | 'delivery-limit';

/** Consecutive offsets in the same state. The journal and checkpoints store this as JSON. */
export interface WindowRun extends DeliveredRange {
  /** With a `GiveUpCause`, its dead letters have yet to be stored. */
  readonly state: 'ready' | 'leased' | 'done' | GiveUpCause;
  /** The offsets that entered the window together with these, and are delivered again together. Absent when it is done. */
  readonly cohort?: OffsetRange | undefined;
  readonly lease?: WindowLease | undefined;
}

export interface WindowRules {
  readonly leaseMs: number;
  readonly deliveryLimit: number;
  /** No further batch enters a window of this many offsets. */
  readonly sizeMax: number;
  readonly committedOnly: boolean;
  readonly mayRenew: boolean;
  readonly hasDeadLetters: boolean;
}

export interface WindowLeaseRequest extends WindowName, Numbered, Pick<WindowLease, 'holder' | 'node'> {
  /**
   * A number that rises with each fetch on the holder's node. It names the lease in a `WindowRelease`. The caller confirms in that way
   * that the holder has got a record's last delivery. Until then, an expiry does not use that delivery up.
   */
  readonly fetch: number;
  readonly maxRecords: number;
  /** Otherwise `maxRecords` is exceeded to finish a batch or a cohort. */
  readonly isExact: boolean;
  /** A new cohort ends with the batch that gives it this size. */
  readonly cohortSize: number;
  readonly maxBytes: number;
  readonly atLeastOne: boolean;
  readonly connection?: ConsumerConnection | undefined;
}

/** `skip` is for an offset without a record. `release` and `interrupt` end a lease with the causes `returned` and `interrupted`. */
export type WindowOutcome = 'accept' | 'skip' | 'release' | 'reject' | 'renew' | 'interrupt';

export interface WindowSettlement extends OffsetRange {
  /** One for the whole range, or one for each offset. */
  readonly outcomes: readonly WindowOutcome[];
}

/** What has become of the leases that a holder has got through one node, whichever offsets they have. */
export interface WindowRelease {
  /** `arrived` confirms that the holder has got the fetch's records, and leaves its leases as they are. */
  readonly fetches: readonly { readonly fetch: number; readonly end: LeaseEnd | 'arrived' }[];
  /** The end of the other fetches up to that number. Undefined: their leases stay. */
  readonly rest: { readonly upTo: number; readonly end: LeaseEnd } | undefined;
}

export interface WindowSettleRequest extends WindowName, Numbered, Pick<WindowLease, 'holder' | 'node'> {
  /** A list is in the order of its offsets. */
  readonly settlements: readonly WindowSettlement[] | WindowRelease;
}

export type WindowRefusal = 'no-window' | 'not-held' | 'never-delivered' | 'no-renewals';

export interface WindowSetRequest extends WindowName, Numbered {
  /** Null removes the window. */
  readonly start: number | null;
  readonly ifMissing?: boolean;
}

export interface WindowDescription {
  /** Where it was created or last set. */
  readonly origin: number;
  readonly start: number;
  /** The unfinished offsets that the log has. */
  readonly lag: number;
  /** The finished offsets that the log has after `start`. */
  readonly finished: number;
  /** The offsets that the log has deleted, but that are still leased or await their dead letter. */
  readonly heldDeleted: number;
  readonly changedAt: number;
  readonly canLease: boolean;
  /** Empty without `withRuns`. */
  readonly runs: readonly WindowRun[];
}

/** What has happened to some offsets, for traces. */
export interface WindowEvent extends DeliveredRange {
  /** `interrupt` stands for every end of a lease that does not count as a delivery. */
  readonly kind: WindowOutcome | 'deliver' | 'expire' | 'abandon' | 'unconfirmed' | 'dead-letter';
  readonly holder?: string | undefined;
  readonly connection?: ConsumerConnection | undefined;
  /** Present if the records have left the window for this cause. */
  readonly cause?: GiveUpCause | undefined;
  /** Of a `dead-letter`: its log, or why it has none. */
  readonly target?: DeadLetterTarget;
  /** The records' message ids, if they are known. The event is then traced at once, without reading the log. */
  readonly ids?: readonly string[];
}

export type DeadLetterTarget = { readonly log: ChannelName } | { readonly problem: string };

/** The registry entry by which every node of a cluster knows that some partition has had a window. It is never removed. */
export const WINDOWS_USED = { kind: 'log-windows', key: 'used' } as const;
