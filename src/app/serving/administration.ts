import type { ResourceAdmin } from '../../ops/api/resources/resource-routes.ts';
import { ClusterUsage } from '../../ops/cluster-usage.ts';
import { Connections } from '../../ops/connections.ts';
import { MessageGroups, type MessageGroupParts } from '../../ops/groups/message-groups.ts';
import { ClusterHistory } from '../../ops/history/cluster-history.ts';
import { History, type HistoryParts } from '../../ops/history/history.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { Pauses } from '../../ops/pauses/pauses.ts';
import { ProblemMonitor, type MonitorParts } from '../../ops/problems/monitor.ts';
import { ResourceService } from '../../ops/resources/resource-service.ts';
import type { ResourceServiceParts } from '../../ops/resources/types.ts';
import type { TestApi } from '../../ops/test-api/test-api.ts';
import type { WatchParts } from '../../ops/watch/types.ts';
import { Watches } from '../../ops/watch/watches.ts';

type Parts = HistoryParts &
  WatchParts &
  MonitorParts &
  MessageGroupParts &
  Omit<ResourceServiceParts, 'history' | 'findings' | 'groups'> & {
    readonly bus: NodeBus;
    readonly testApi: TestApi | undefined;
  };

export interface Administration {
  readonly resourceAdmin: ResourceAdmin;
  readonly connections: Connections;
  readonly clusterUsage: ClusterUsage;
  readonly groups: MessageGroups;
  readonly watches: Watches;
  readonly problems: ProblemMonitor;
  readonly stop: () => void;
}

/** Starts the parts of the admin API that work before its first request: the history, the search for problems, and the answers to other nodes. */
export function startAdministration(parts: Parts): Administration {
  // With one partition, its leader has all channels and serves all connections.
  const bus = parts.placement.isPartitioned ? parts.bus : SINGLE_NODE;
  const groups = new MessageGroups(parts, bus);
  const own = new History({
    ...parts,
    holdsState: parts.events.holdsState,
    onQueue: (stats) => void groups.watchHeader(stats),
  });
  const history = new ClusterHistory(own, parts.gate, bus);
  const problems = new ProblemMonitor(parts, bus);
  const resourceParts = { ...parts, history, groups, findings: () => problems.ofCluster() };
  const service = new ResourceService(resourceParts);
  const pauses = new Pauses(resourceParts, parts.bus);
  const watches = new Watches(parts, bus);
  parts.testApi?.onReset(() => own.clear());
  parts.testApi?.onReset(() => problems.clear());
  parts.testApi?.onReset(() => groups.clear());
  void own.start();
  problems.start();
  return {
    resourceAdmin: { service, history, pauses },
    connections: new Connections(parts, bus),
    clusterUsage: new ClusterUsage(parts, bus),
    groups,
    watches,
    problems,
    stop() {
      watches.stop();
      problems.stop();
      own.stop();
      pauses.stop();
      service.stop();
    },
  };
}
