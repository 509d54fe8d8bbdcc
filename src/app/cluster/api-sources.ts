import { DurationHistogram } from '../../base/duration-histogram.ts';
import { COUNTED_EVENTS } from '../../core/queue/state/counted-events.ts';
import type { ClusterNode } from '../../cluster/node.ts';
import type { Opened } from '../../cluster/partitions/replica.ts';
import { blockedOf, reportOf } from '../../cluster/partitions/reports.ts';
import type { BrokerStats } from '../../core/broker.ts';
import type { Journal, JournalStats } from '../../core/ports/journal.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import type { ClusterPartition, ClusterSource } from '../../ops/cluster-status.ts';
import { readiness, type Phase } from '../../ops/health.ts';
import { sums } from '../../ops/overview.ts';
import type { ApiSources } from '../serving/api-port.ts';
import type { Membership } from './membership.ts';
import { nodesWithoutWork } from '../../cluster/health/nodes-without-work.ts';

const NO_LEASE = 'this node has no lease';
const NO_CONTROLLER = 'this node does not reach the owner of the registry';
const CONTROLLER_LOST =
  'the data of partition 0 in NATS is missing or wrong. Run polymq cluster accept-loss to see why';

/** What the API reports on the leader of a cluster's only partition. */
export function leaderSources(
  { broker, journal, leadership }: Opened,
  membership: Membership,
  phase: () => Phase,
): ApiSources {
  return {
    broker,
    partitions: () => [broker],
    stats: () => broker.stats(),
    journal,
    cluster: membership.statusSource(),
    readiness: () => {
      if (!leadership.held) return readiness(phase(), NO_LEASE, NO_LEASE);
      const { resourceAlarm, outage } = broker.stats();
      return readiness(phase(), resourceAlarm, outage);
    },
  };
}

/** A node's stats are the sums over the partitions that it leads. Adding up all nodes gives the cluster's stats. */
export function nodeSources(node: ClusterNode, membership: Membership, phase: () => Phase): ApiSources {
  const { own, broker } = node;
  const journals = (): readonly Journal[] => own.all().map(({ journal }) => journal);
  const stats: ApiSources['stats'] = () => {
    const all = own.all().map((partition) => partition.broker.stats());
    const resourceAlarm = all.find((one) => one.resourceAlarm !== undefined)?.resourceAlarm;
    const deleted = all.flatMap((one) => one.deletedQueueEvents ?? []);
    return {
      ...sums(all, SUMMED_STATS),
      damagedMessages: all.reduce((sum, one) => sum + (one.damagedMessages ?? 0), 0),
      logDeadLetters: all.flatMap((one) => one.logDeadLetters ?? []),
      deletedQueueEvents: sums(deleted, COUNTED_EVENTS),
      resourceAlarm,
      alarms: all.flatMap((one) => one.alarms ?? []),
      outage: all.find((one) => one.outage !== undefined)?.outage,
    };
  };
  return {
    broker: {
      *channelNames(kind) {
        for (const partition of own.all()) yield* partition.broker.channelNames(kind);
      },
      queueStats: (name, withActivity) => broker.queueStats(name, withActivity),
      logStats: (name) => broker.logStats(name),
    },
    partitions: () => own.all().map((partition) => partition.broker),
    stats,
    journal: {
      get resourceAlarm() {
        return journals().find(({ resourceAlarm }) => resourceAlarm !== undefined)?.resourceAlarm;
      },
      space: () => {
        const all = journals().map((journal) => journal.space());
        const freeBytes = membership.cluster.health.storage.leastFreeBytes;
        return { ...sums(all, ['usedBytes']), freeBytes };
      },
      stats: () => {
        const all = journals().map((journal) => journal.stats());
        return {
          ...sums(all, COMMITS),
          commitMsMax: Math.max(0, ...all.map((one) => one.commitMsMax)),
          commitDurations: all.reduce((sum, one) => sum.add(one.commitDurations), new DurationHistogram()),
        };
      },
    },
    partitionOf: (target) => node.access.catalog.partitionOf(target),
    cluster: clusterSource(node, membership),
    // Trouble in one partition is no outage of this node: it still serves the others, and every other node would fail the same calls.
    readiness: () => {
      if (node.access.isCurrent) return readiness(phase(), stats().resourceAlarm);
      const isLost = membership.cluster.coordinator.members().flatMap(blockedOf).includes(CONTROLLER);
      const reason = isLost ? CONTROLLER_LOST : NO_CONTROLLER;
      return readiness(phase(), reason, reason);
    },
  };
}

function clusterSource(node: ClusterNode, membership: Membership): ClusterSource {
  const { coordinator } = membership.cluster;
  return membership.statusSource(() => ({
    partitions: partitionsOf(node, membership),
    withoutWork: nodesWithoutWork(coordinator.members(), node.partitionCount),
  }));
}

const SUMMED_STATS = [
  'queues',
  'subChannels',
  'logs',
  'messages',
  'outboxMessages',
  'memoryBytes',
  'liveBytes',
  'checkpoints',
  'cleanedBytes',
] as const satisfies readonly (keyof BrokerStats)[];
const COMMITS = ['entries', 'bytes', 'groups', 'syncs'] as const satisfies readonly (keyof JournalStats)[];

/** The state of each partition, according to the members' latest reports. */
function partitionsOf(node: ClusterNode, membership: Membership): readonly ClusterPartition[] {
  const reports = membership.cluster.coordinator
    .members()
    .map((member) => ({ id: member.id, ...reportOf(member) }));
  const standbys = membership.status().members.filter(({ role }) => role === 'standby' || role === 'loading');
  return Array.from({ length: node.partitionCount }, (_, partition) => {
    const leaders = reports.flatMap(({ id, owns }) =>
      owns.filter((one) => one.partition === partition).map((one) => ({ owner: id, ...one })),
    );
    const [latest] = leaders.sort((a, b) => b.epoch - a.epoch);
    const followers = reports.flatMap(({ id, follows }) =>
      follows.filter((one) => one.partition === partition).map(({ lag }) => ({ id, lag })),
    );
    return {
      partition,
      channels: node.access.catalog.channelCount(partition),
      ...(latest && {
        owner: latest.owner,
        epoch: latest.epoch,
        leaseAgeMs: latest.leaseAgeMs,
        letters: latest.letters,
      }),
      followers: partition === CONTROLLER ? standbys.map(({ id, lag }) => ({ id, lag })) : followers,
    };
  });
}
