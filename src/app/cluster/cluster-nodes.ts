import { layoutOf } from '../../cluster/layout.ts';
import type { ClusterNode } from '../../cluster/node.ts';
import type { ControllerElection } from '../../cluster/partitions/controller-election.ts';
import type { ClusterNodes, PartitionedNode } from '../../connectors/kit/cluster-nodes.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { Membership } from './membership.ts';
import { nodeBusOf } from './node-bus.ts';

/** `node` returns undefined in a cluster with one partition. */
export function clusterNodes(
  membership: Membership,
  election: ControllerElection,
  node: () => ClusterNode | undefined,
): ClusterNodes {
  return {
    layoutOf: (listener) =>
      layoutOf(
        membership.cluster.coordinator.members(),
        listener,
        (target) => node()?.access.catalog.partitionOf(target) ?? CONTROLLER,
      ),
    get peers() {
      const routed = node();
      return routed && partitionedNode(membership, routed);
    },
    get isRejoining() {
      return node()?.isRejoining === true;
    },
    get leadsController() {
      return election.leadership?.held === true;
    },
  };
}

function partitionedNode(membership: Membership, node: ClusterNode): PartitionedNode {
  return {
    ...nodeBusOf(membership.cluster),
    ...node.time,
    holds: node.placement.holds,
    resourceAlarms: () => node.own.all().flatMap(({ broker }) => broker.resourceAlarms()),
    registerSelectors: (compile) => node.broker.registerSelectors(compile),
    forward: (listener, socket) => membership.forward(listener, socket),
  };
}
