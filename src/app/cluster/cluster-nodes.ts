import { layoutOf } from '../../cluster/layout.js';
import type { ClusterNode } from '../../cluster/node.js';
import type { ControllerElection } from '../../cluster/partitions/controller-election.js';
import type { ClusterNodes, ConnectorPeers } from '../../connectors/kit/cluster-nodes.js';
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
    get peers() {
      const routed = node();
      return routed && peersOf(membership, routed);
    },
    get leadsController() {
      return election.leadership?.held === true;
    },
  };
}

function peersOf(membership: Membership, node: ClusterNode): ConnectorPeers {
  const { bus, coordinator } = membership.cluster;
  return {
    self: coordinator.self.id,
    ...node.time,
    holds: node.placement.holds,
    members: () => [...new Set([coordinator.self, ...coordinator.members()].map(({ id }) => id))],
    watchMembers: (seen) => coordinator.watchMembers(seen),
    ask: (id, service, body, timeoutMs) => bus.request({ id }, service, body, timeoutMs),
    serve: (service, answer) => bus.serve(service, { request: (from, body) => answer(body, from.id) }),
    resourceAlarms: () => node.own.all().flatMap(({ broker }) => broker.resourceAlarms()),
    registerSelectors: (compile) => node.broker.registerSelectors(compile),
    forward: (listener, socket) => membership.forward(listener, socket),
  };
}
