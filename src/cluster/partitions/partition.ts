import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import type { LogStats } from '../../core/log-types.js';
import type { QueueStats } from '../../core/queue-stats-types.js';
import type { ChannelCallName } from '../../core/channel-calls.js';
import type { Consumer, ConsumeRequest, LeaseToken, SettleRequest } from '../../core/queue-types.js';
import type { ReclaimedLock } from '../../core/reclaim-types.js';

/** A snapshot of channel stats. Channels that do not exist are omitted. */
export interface ChannelStats {
  readonly queues: readonly QueueStats[];
  readonly logs: readonly LogStats[];
}

/** How long a leader waits for a node to reclaim what its clients hold. It is shorter than `HOLD_MS`, so no call fails meanwhile. */
export const RECLAIM_MS = 2_500;

/** What a node's clients hold in one partition. Nodes of other versions read these fields. */
export interface Claim {
  readonly node: string;
  /** Leases without a deadline. */
  readonly held: readonly LeaseToken[];
  /** Settlements that may be missing from the journal. Repeating them does no harm. */
  readonly settled: readonly SettleRequest[];
  readonly locks: readonly ReclaimedLock[];
}

/** Lets a consumer keep its place among the others when it attaches again. */
export interface ConsumerPlace {
  /** Unique on its node. */
  readonly id: number;
  /** Unix ms at which it began. */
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
  /** A node's first call claims all that it holds. Resolves when all settlements so far are stored. */
  reclaim(claim: Claim): Promise<void>;
  /** On its leader: the node is stopping, and stores no more messages. */
  readonly isDraining?: boolean;
  /** Ends the session with a leader on another node without waiting for its answers. */
  abandon?(): void;
  /** Stats of the named queues and logs, taken after the partition's pending dead letters have arrived. */
  stats(channels: readonly ChannelName[]): Promise<ChannelStats>;
  /** See `OpenBroker.acceptOutboxMessages`. */
  acceptOutboxMessages(batch: Uint8Array): Promise<void>;
  /** Resolves when this leader stops serving. Consumers get `onCancel(NotHere)`, and waiting calls end. */
  readonly ended: Promise<void>;
}

/** This node does not serve the partition. The call had no effect and can be retried on the next leader. */
export class NotHere extends BrokerError {
  constructor(message = 'This node is not the leader of the partition') {
    super('unavailable', message);
  }
}
