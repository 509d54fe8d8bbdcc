import type { Json } from './api/responses/json.js';

/** The cluster as one node sees it, from the members' last reports. */
export type ClusterStatus = Json<'Cluster'>;
export type ClusterPartition = NonNullable<ClusterStatus['partitions']>[number];
