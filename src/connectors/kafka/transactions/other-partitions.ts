import type { Membership } from '../groups/group.ts';
import type { GroupCommit, TopicPartition } from '../groups/offsets.ts';

/** Tells one transaction from all others. */
export interface TransactionName {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly serial: number;
}

export type TransactionCommit = TransactionName & GroupCommit;

/** What the transaction coordinator of one of a cluster's partitions needs of the rest. */
export interface OtherPartitions {
  /** Checks the member, and makes the group's offsets unstable. Returns them with their order. */
  announceOffsets(request: TransactionCommit & Membership): Promise<GroupCommit>;
  /** Commits the offsets, of which an abort has none, and makes the group's offsets stable again. It may be repeated. */
  settleOffsets(commit: TransactionCommit): Promise<void>;
  /** False if another node may have become this partition's coordinator. */
  isLeader(): boolean;
  /** Whether this coordinator is the one that searches the topic for orphaned records. */
  searches(topic: string): boolean;
  /** Has the producer's coordinator look at its open records. False if it has none. */
  referToOwner(records: TopicPartition & { readonly producerId: number }): Promise<boolean>;
  /** The number of their transactional ids. */
  idCount(): number;
}
