import { ClusterNode } from '../../cluster/node.ts';
import type { Serving } from '../serving/serving.ts';
import { DEFAULT_CORE_LIMITS } from '../../core/core-context.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { CONTROLLER_PREFIXES } from '../serving/connectors.ts';
import { indexLimits } from '../core-limits.ts';
import type { InstanceParts } from '../instance.ts';
import { clusterLimits } from './cluster-limits.ts';
import { rememberFormat } from './remember-format.ts';
import type { Membership } from './membership.ts';
import { plansForGrowth } from './new-cluster.ts';
import { MessageClock } from '../../cluster/clocks/message-clock.ts';

/**
 * Sizes for every partition except the controller's. One node may lead all of them, and after a crash another node replays several at
 * once. So each has smaller extents, and checkpoints more often, than a journal that has a node to itself.
 */
const PARTITION_SIZES = {
  extentBytes: 8 << 20,
  checkpointEveryBytes: 32 << 20,
  /** Fraction of the write backlog that a single journal is allowed. */
  backlogShare: 1 / 4,
} as const;

/** Wires up a node of a cluster with several partitions. */
export function createNode(
  parts: InstanceParts,
  membership: Membership,
  { events, memory, storageQuotas }: Pick<Serving, 'events' | 'memory' | 'storageQuotas'>,
  mayLead: () => boolean,
): ClusterNode {
  const { config, clock, clusterClock = clock, ids } = parts;
  const { checkpointEveryBytes, backlogShare, extentBytes } = PARTITION_SIZES;
  const limits = clusterLimits(config);
  const backlogBytesMax = (limits.backlogBytesMax ?? DEFAULT_CORE_LIMITS.backlogBytesMax) * backlogShare;
  const node = new ClusterNode({
    ...membership.cluster,
    partitions: membership.cluster.partitions,
    controllerPrefixes: CONTROLLER_PREFIXES,
    leaseMs: config.nats.leaseMs,
    openJournal: (request) => membership.openJournal({ ...request, extentBytes }),
    format: membership.cluster.inventory,
    plansForGrowth: plansForGrowth(config),
    generationOf: (partition) => membership.cluster.guard.generationOf(partition),
    limitsOf: (partition) => ({
      ...limits,
      ...indexLimits((limits.memoryBytesMax ?? Infinity) / membership.cluster.partitions),
      ...(partition !== CONTROLLER && { checkpointEveryBytes, backlogBytesMax }),
      ...parts.limits,
    }),
    clock,
    // `SelfChecks` has wrapped the machine's clock.
    isClockManual: !(clock instanceof MessageClock),
    clusterClock,
    mayLead: () => mayLead() && membership.cluster.ownServer.isReady,
    monotonicMs: () => performance.now(),
    ids,
    events,
    memory,
    storageQuotas,
    log: parts.log.child({ component: 'cluster' }),
  });
  rememberFormat(membership.cluster.inventory, node.broker.registry, parts.log);
  return node;
}
