import type { Socket } from 'node:net';
import type { MessageSelector, ResourceAlarm } from '../../core/queue-types.ts';
import type { ClusterLayout, Endpoint } from '../../core/ports/cluster-layout.ts';
import type { DeletionHolds } from '../../core/ports/deletion-holds.ts';
import type { Clock } from '../../base/clock.ts';
import type { NodeBus } from '../../core/ports/node-bus.ts';

export type { ClusterLayout, Endpoint };

/** The nodes of a cluster, with any number of partitions, for a protocol that tells its clients about them. */
export interface ClusterNodes {
  layoutOf(listener: string): ClusterLayout;
  /** Whether this node leads the controller with a valid node lease. If not, what it has in memory about the controller may be outdated. */
  readonly leadsController: boolean;
  /** Whether this node closes its connections only to join the cluster again. */
  readonly isRejoining?: boolean;
  /** Only with several partitions. */
  readonly peers?: PartitionedNode | undefined;
}

/** A node of a cluster with several partitions, for a connector whose clients on different nodes affect each other. */
export interface PartitionedNode extends NodeBus {
  /** The clock of node leases and of calls between nodes. */
  readonly clock: Clock;
  readonly monotonicMs: () => number;
  readonly holds: DeletionHolds;
  /** The alarms of all partitions that this node leads. */
  resourceAlarms(): readonly ResourceAlarm[];
  /** See `ConsumeRequest.selectorSource`. */
  registerSelectors(compile: (source: string) => MessageSelector): void;
  /** Carries a client's connection to the controller's leader. Returns false, and leaves the socket alone, if this node serves as that. */
  forward(listener: string, socket: Socket): boolean;
}
