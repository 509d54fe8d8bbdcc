// What a connector tells the search for problems about its readers. It stays on its node. See docs/adr/0106.
import type { ChannelName } from '../../../core/channel-name.ts';

/** A resource with the role `reader`, at one moment. */
export interface ReaderSample {
  readonly kind: string;
  readonly id: string;
  readonly memberCount: number;
  /** In message time; 0 = never. */
  readonly lastCommitAt: number;
  /** The partitions that a member is expected to read now, and in which the reader has committed or fetched. */
  readonly partitions: readonly AssignedPartition[];
}

export interface AssignedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly log: ChannelName;
  /** The next record to finish: the committed offset, or without one the offset at which the member fetches. */
  readonly offset: number;
  /** In message time. Undefined without a commit. */
  readonly committedAt: number | undefined;
  /** The records from `offset` to the end of the member's last fetch, until it asks for more. 0 if that is not known. */
  readonly inHand: number;
  /** How often the member has fetched records again from one offset, which it has not committed past. */
  readonly repeats: number;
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
