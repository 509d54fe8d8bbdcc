import type { Broker } from '../../core/broker-api.ts';
import type { AdmitRequest } from '../../core/send-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../core/errors.ts';
import type { LogStats } from '../../core/log-types.ts';
import type { QueueStats } from '../../core/queue-stats-types.ts';
import type { ChannelCallName } from '../../core/channel-calls.ts';
import type { Consumer, ConsumeRequest, LeaseToken, SettleRequest } from '../../core/queue-types.ts';
import type {
  EarlyEntry,
  LeaseHolder,
  NodeLeases,
  ReclaimedLease,
  ReclaimedLock,
} from '../../core/reclaim-types.ts';
import { NotLeader } from '../../core/ports/leadership.ts';

/** A snapshot of channel stats. Channels that do not exist are omitted. */
export interface ChannelStats {
  readonly queues: readonly QueueStats[];
  readonly logs: readonly LogStats[];
}

/** How long a leader keeps the places of a node's consumers after that node's claim. */
export const CONSUMER_RETURN_MS = 2_500;

/** How long a queue waits for the messages of a cancelled consumer to come back, before it serves the next consumer anyway. */
export const HAND_OVER_MS_MAX = 5_000;

/** What a node's clients hold in one partition. Nodes of other versions read these fields. */
export interface Claim {
  readonly node: string;
  /** Leases without a deadline. */
  readonly held: readonly LeaseToken[];
  /** Leases with a deadline that may be missing from the journal. */
  readonly leased?: readonly ReclaimedLease[];
  /** Settlements that may be missing from the journal. Repeating them does no harm. */
  readonly settled: readonly SettleRequest[];
  readonly locks: readonly ReclaimedLock[];
  /** All the leases that the node has received under locks, and not settled. Absent if it does not keep them. */
  readonly underLocks?: readonly LeaseToken[];
  /** The entries of early deliveries that may be missing from the journal. */
  readonly entries?: readonly EarlyEntry[];
  /** The number of the last batch of deliveries that has arrived from this leader. */
  readonly received?: number;
}

export interface ClaimAnswer {
  /** The leader no longer waited for this node, so it may have delivered the messages of `settled` again. */
  readonly isLate: boolean;
  /** The claimed leases that have ended. */
  readonly ended: readonly LeaseToken[];
}

/** Lets a consumer keep its place among the others when it attaches again. */
export interface ConsumerPlace {
  /** Unique on its node. */
  readonly id: number;
  /** When the consumer was created, in Unix ms. See also `UNCERTAIN_RANK`. */
  readonly since: number;
  /** See `Consumer.active`. Absent when it attaches for the first time. */
  readonly wasActive?: boolean;
}

export interface PlacedConsumeRequest extends ConsumeRequest {
  readonly place?: ConsumerPlace | undefined;
}

/** Whether a consumer counts as active until its leader says otherwise. */
export function beginsActive({ single, place }: Pick<PlacedConsumeRequest, 'single' | 'place'>): boolean {
  return single !== true || place?.wasActive === true;
}

type Operations =
  | 'send'
  | 'receive'
  | 'settle'
  | 'commit'
  | ChannelCallName
  | 'groupLocks'
  | 'append'
  | 'subscribe'
  | 'batches';

/**
 * One partition under one leader, local or remote. Calls run in order, and after one `NotHere` all later ones
 * fail too. If `consume` and `subscribe` cannot throw, they report errors through `onCancel` and `next`.
 */
export interface Partition extends Pick<Broker, Operations> {
  /** A consumer that is cancelled with `NotHere` still says whether it was active. */
  consume(request: PlacedConsumeRequest): Consumer;
  /** See `Broker.admit`. A leader of the previous release admits everything, and checks each part by itself. */
  admit(request: AdmitRequest): Promise<void>;
  /** A node's first call claims all that it holds. Later ones get no answer. */
  reclaim(claim: Claim, holder?: LeaseHolder): Promise<ClaimAnswer | undefined>;
  /** Applies these settlements, and resolves when all deliveries and settlements so far are stored. */
  confirm(settled: readonly SettleRequest[]): Promise<void>;
  /** On another node: see `Claim.received`. */
  readonly received?: number;
  /** Ends the session with a leader on another node without waiting for its answers. */
  abandon?(): void;
  /** Stats of the named queues and logs, taken after the partition's pending dead letters have arrived. */
  stats(channels: readonly ChannelName[]): Promise<ChannelStats>;
  /** See `OpenBroker.acceptOutboxMessages`. */
  acceptOutboxMessages(batch: Uint8Array): Promise<void>;
  /** Resolves when this leader stops serving. Consumers get `onCancel(NotHere)`, and waiting calls end. */
  readonly ended: Promise<void>;
}

/** A partition as its leader serves it to other nodes. */
export interface LedPartition extends Partition {
  readonly leases: Pick<NodeLeases, 'assign' | 'find' | 'isForeign'>;
  /** The leader still waits for the nodes' claims. */
  readonly isTakingOver?: boolean;
  /** The node is stopping, and stores no more messages. */
  readonly isDraining?: boolean;
}

/** This node does not serve the partition. The call had no effect and can be retried on the next leader. */
export class NotHere extends BrokerError {
  constructor(message = 'This node is not the leader of the partition', options?: ErrorOptions) {
    super('unavailable', message, options);
  }
}

/** Whether a call failed because of its leader or the link to it, perhaps after it had its effect. */
export function isInDoubt(caught: unknown): boolean {
  if (!(caught instanceof BrokerError)) return false;
  return caught instanceof NotLeader || caught.kind === 'draining' || caught.errorCode === 'outcome-unknown';
}

/**
 * Converts an error into `unavailable` with an unknown outcome. The result is never `draining`, so that a client does not
 * leave this node because another node is stopping.
 */
export function asUnknown(caught: unknown): BrokerError {
  const { kind, message } = BrokerError.from(caught);
  const options = { ...OUTCOME_UNKNOWN, cause: caught };
  if (kind !== 'draining') return new BrokerError('unavailable', message, options);
  return new BrokerError('unavailable', 'Leadership is moving to another node. Try again', options);
}
