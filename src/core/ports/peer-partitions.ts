import type { ChannelName } from '../channel-name.ts';
import type { QueueSettings } from '../queue-types.ts';

/** The controller partition, which holds the registry and the channels that are placed nowhere else. */
export const CONTROLLER = 0;

/** The location of a channel. */
export interface Place {
  readonly partition: number;
  /** Distinguishes the channel from an earlier one with the same name. */
  readonly incarnation?: string;
}

/** A partition's view of its peer partitions. Messages for their channels go through its outbox. */
export interface PeerPartitions {
  /** This partition's own number. */
  readonly partition: number;
  /** The partition has lost data, so its peers and clients may know sequence numbers that it has forgotten. */
  readonly hasLostData?: boolean;
  /** Resolves a name through the cluster's aliases. */
  resolve(name: ChannelName): ChannelName;
  /** Locates the queue with this real name, or the queue of this message group, if there is one. */
  queueAt(name: ChannelName): (Place & { readonly settings: QueueSettings }) | undefined;
  logAt(name: ChannelName): Place | undefined;
  /** Whether the channel with this real name is under a deletion hold. See `DeletionHolds`. */
  isBeingDeleted?(name: ChannelName): boolean;
  /** Whether this view may lack a confirmed change, such as a deletion or its hold. */
  isStale?(): boolean;
  /** Whether a node is still a member of the cluster. */
  hasNode?(id: string): boolean;
  /** The lowest id for a new channel. Imported messages may have ids derived from lower channel ids. */
  firstChannelId(): number;
  /** Calls `acceptOutboxMessages` on a partition, possibly this one. Rejects unless known to be durable there. */
  deliver(partition: number, outboxMessages: Uint8Array): Promise<void>;
  /** Creates on the controller partition those of these queues that do not exist anywhere. */
  createOnController(queues: readonly ChannelName[]): Promise<void>;
}
