import type { RoutingTarget } from './placement.js';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The cluster at one moment, from the nodes' heartbeats. It may be stale, so use it only to tell clients where to connect. */
export interface ClusterLayout {
  /** The address of one listener, by node id, on each node that advertises it, has it open and is not stopping. */
  readonly endpoints: ReadonlyMap<string, Endpoint>;
  /** The id of the node that leads the target's partition, if any does. */
  leaderOf(target: RoutingTarget): string | undefined;
}

/** The nodes of a cluster, with any number of partitions, for a protocol that tells its clients about them. */
export interface ClusterNodes {
  layoutOf(listener: string): ClusterLayout;
  /** Whether this node leads the controller with a valid node lease. If not, what it has in memory about the controller may be outdated. */
  readonly leadsController: boolean;
}
