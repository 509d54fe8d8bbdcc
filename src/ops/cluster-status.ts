import type { Json } from './api/responses/json.ts';

/** The cluster as one node sees it, from the members' last reports. */
export type ClusterStatus = Json<'Cluster'>;
export type ClusterHealth = ClusterStatus['health'];
export type ClusterPartition = NonNullable<ClusterStatus['partitions']>[number];

/** Returns the status from what the node knows now. */
export interface ClusterSource {
  (): ClusterStatus;
  /** Waits for a new reading of the cluster's health if `isFresh`, and otherwise only brings the next one forward. */
  readonly refresh?: (isFresh: boolean) => Promise<void>;
}
