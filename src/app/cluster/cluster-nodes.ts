import { layoutOf } from '../../cluster/layout.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { ControllerElection } from '../../cluster/partitions/controller-election.js';
import type { ClusterNodes, PartitionedNode } from '../../connectors/kit/cluster-nodes.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import type { Membership } from './membership.js';
import { nodeBusOf } from './node-bus.js';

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
