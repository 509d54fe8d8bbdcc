/** A member of the cluster, by what it last said of itself. */
export interface ClusterMember {
  readonly id: string;
  readonly host: string;
  /** As to home: `owner`, `standby`, `loading` (not caught up yet), `gateway` or `draining`; `unknown` until it has said so. */
  readonly role: string;
  /** Epoch of the claim it holds or held last; 0 = none yet. */
  readonly epoch: number;
  /** Messages of the journal's stream that a standby has not read yet. */
  readonly lag: number;
}

/** A partition, by what the members last said. Without an owner, what that would say is absent, too. */
export interface ClusterPartition {
  readonly partition: number;
  /** Queues and logs. */
  readonly channels: number;
  readonly owner?: string;
  readonly epoch?: number;
  /** Since the owner's claim was last renewed. */
  readonly leaseAgeMs?: number;
  /** That wait in its outboxes for other partitions. */
  readonly letters?: number;
  /** Who reads its journal behind the owner, and how many messages of the stream they have not read. */
  readonly followers: readonly { readonly id: string; readonly lag: number }[];
}

/** The cluster as one node sees it. */
export interface ClusterStatus {
  /** The one that answers. */
  readonly node: string;
  /** When it is the owner: how long it would stay so without another renewal. */
  readonly leaseLeftMs?: number;
  readonly members: readonly ClusterMember[];
  /** Absent where there is one. */
  readonly partitions?: readonly ClusterPartition[];
}
