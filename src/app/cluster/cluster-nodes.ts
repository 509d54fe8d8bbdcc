import { layoutOf } from '../../cluster/layout.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { ControllerElection } from '../../cluster/partitions/controller-election.js';
import type { ClusterNodes } from '../../core/ports/cluster-nodes.js';
import { CONTROLLER } from '../../core/ports/peer-partitions.js';
import type { Membership } from './membership.js';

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
    get leadsController() {
      return election.leadership?.held === true;
    },
  };
}
