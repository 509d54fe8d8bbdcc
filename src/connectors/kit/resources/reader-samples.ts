// What a connector tells the search for problems about its readers. It stays on its node. See docs/adr/0106.
import type { ChannelName } from '../../../core/channel-name.ts';

/** A resource with the role `reader`, at one moment. */
export interface ReaderSample {
  readonly kind: string;
  readonly id: string;
  readonly memberCount: number;
  /** In message time; 0 = never. */
  readonly lastCommitAt: number;
  /** The partitions in which it has an offset, and which a member is expected to read now. */
  readonly partitions: readonly AssignedPartition[];
}

export interface AssignedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly log: ChannelName;
  /** The next record to finish. */
  readonly offset: number;
  /** The later offsets that the reader has finished out of order. */
  readonly finished: number;
  /** The holder of `lease`, or else a member that is assigned the partition. */
  readonly member: { readonly id: string; readonly clientId: string; readonly host: string };
  /** How long the member has said that it may work on what it has fetched; 0 = it has not said. */
  readonly workMsMax: number;
  /** Where members share a partition: the lease on the first record that has one. */
  readonly lease?: { readonly deliveries: number; readonly endsAt: number } | undefined;
  /** Where members share a partition and none can get a record now: the first offset that was never delivered. */
  readonly stopsAt?: number | undefined;
}
