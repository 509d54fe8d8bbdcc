import type { Replacement } from './browse-types.ts';
import type { ChannelName } from './channel-name.ts';
import type { GroupLock } from './lock-types.ts';
import type { OutgoingMessage } from './message.ts';
import type { DispatchMode, LeaseToken, Receiver, SendResult, SettleReport } from './queue-types.ts';
import type { Numbered } from './call-types.ts';
import type { LeaseEnd } from './lease-ends.ts';

/** The `delayedTo` of a parked message, and of its deliveries: the last millisecond of the year 9999. */
export const PARKED = 253_402_300_799_999;

/**
 * What happens to one delivery in a commit. `nack` returns the message to its place. `park` keeps it in its queue, where only
 * `Broker.receiveParked` gets it. At the delivery limit both dead-letter it, as `reject` always does. A parked message does not hold up its
 * group, and is not swept when it expires. It is parked again when a later lease ends or gets a `nack`.
 */
export type CommittedOutcome =
  | { readonly outcome: 'ack' | 'reject' | 'park' }
  | ({ readonly outcome: 'nack'; readonly delayMs?: number | undefined } & LeaseEnd);

export type CommittedSettlement = CommittedDelivery & CommittedOutcome;

interface CommittedDelivery {
  /** Its `channel` may be the queue in place of the message group. */
  readonly token: LeaseToken;
  /** New content, which takes the old one's place first. The message keeps its sequence, times and number of deliveries. */
  readonly replacement?: Replacement | undefined;
  readonly report?: SettleReport | undefined;
}

/**
 * Changes that happen together or not at all, in one journal entry. All but `sends` must concern one partition; in a cluster, sends to
 * other partitions leave through its outbox.
 */
export interface Commit extends Numbered {
  readonly settlements?: readonly CommittedSettlement[] | undefined;
  readonly sends?: readonly OutgoingMessage[] | undefined;
  /** Delayed messages to delete before they are due. */
  readonly cancellations?:
    | readonly { readonly channel: ChannelName; readonly sequence: number }[]
    | undefined;
  /** The new state of locked groups. Undefined bytes remove it. */
  readonly states?:
    | readonly { readonly lock: GroupLock; readonly bytes: Uint8Array | undefined }[]
    | undefined;
}

export interface CommitResult {
  /** In the order of `Commit.sends`. */
  readonly sent: readonly SendResult[];
}

export interface ParkedRequest extends Receiver {
  readonly channel: ChannelName;
  readonly sequences: readonly number[];
  readonly dispatchMode: DispatchMode;
  /** Required for messages of a locked group, and limits the request to that group. */
  readonly lock?: GroupLock | undefined;
}
