import type { ChannelName } from '../channel-name.js';
import type { QueueSettings } from '../queue/types.js';

/** The partition that holds the registry, and the channels that were given no other place. */
export const HOME = 0;

/** Where a channel is. */
export interface Place {
  readonly partition: number;
  /** Tells it from an earlier channel of its name. */
  readonly incarnation?: string;
}

/** The other partitions of a cluster, as one of them sees them. What it has for their channels goes through its outbox. */
export interface Neighbours {
  /** The number of the partition that asks. */
  readonly partition: number;
  /** The channel behind a name, by the cluster's aliases. */
  resolve(name: ChannelName): ChannelName;
  /** Where the queue of this real name (or the family of this sub-channel) is; undefined when there is none. */
  queueAt(name: ChannelName): (Place & { readonly settings: QueueSettings }) | undefined;
  logAt(name: ChannelName): Place | undefined;
  /** No new channel gets a lower id: messages that were imported may have ids that were minted of those. */
  firstChannelId(): number;
  /** Gives letters to `acceptLetters` of a partition, which may be this one. Rejects when it is not known that they are durable there. */
  deliver(partition: number, letters: Uint8Array): Promise<void>;
  /** Makes those of these queues at home that exist nowhere. */
  createAtHome(queues: readonly ChannelName[]): Promise<void>;
  /** Memory that the other partitions of this node take: the watermark is for all together. */
  memoryBytes(): number;
}
