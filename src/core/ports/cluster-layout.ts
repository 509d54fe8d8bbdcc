import type { RoutingTarget } from './placement.ts';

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
