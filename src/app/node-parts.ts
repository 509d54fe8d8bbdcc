import { ClusterNode } from '../cluster/node.js';
import type { JournalRequest } from '../cluster/partitions/candidacy.js';
import { reportOf } from '../cluster/partitions/reports.js';
import type { BrokerFigures } from '../core/broker.js';
import { DEFAULT_CORE_LIMITS } from '../core/core-context.js';
import type { Journal, JournalStats } from '../core/ports/journal.js';
import { HOME } from '../core/ports/neighbours.js';
import { openJetStreamJournal } from '../journal/jetstream/index.js';
import type { ClusterPartition, ClusterStatus } from '../ops/cluster-status.js';
import type { Cluster, Streams } from './cluster.js';
import { coreLimits } from './core-limits.js';
import type { InstanceParts } from './instance.js';
import { minFreeBytesOf } from './membership.js';
import type { Ownership } from './ownership.js';
import type { ApiSources } from './serving.js';
import type { Config } from './settings.js';

/**
 * Sizes for every partition except the controller's. One node may lead all of them, and after a crash another node replays several at
 * once. So each keeps less in memory, and checkpoints more often, than a journal that has a node to itself.
 */
const PARTITION_SIZES = {
  extentBytes: 8 << 20,
  freshBytesMax: 16 << 20,
  cacheBytesMax: 16 << 20,
  checkpointEveryBytes: 32 << 20,
  /** Fraction of the write backlog that a single journal is allowed. */
  backlogShare: 1 / 4,
} as const;

/** Each commit is a message of the stream, which a replay fetches by itself: a thousand take about a third of a second. */
const CHECKPOINT_EVERY_COMMITS = 1_000;

/**
 * A policy may give an AMQP queue a dead-letter route at any time, and only AMQP's connector resolves that. Also, only the controller can
 * delete a queue on condition that it is empty.
 */
const KEPT_AT_HOME = ['amqp.'];

/** A node on the NATS of `cluster`. */
export async function createNode(parts: InstanceParts, cluster: Cluster): Promise<ClusterNode> {
  const { config, clock, clusterClock = clock, ids } = parts;
  const { partitions, leaseMs } = config.nats;
  const log = parts.log.child({ component: 'cluster' });
  const { checkpointEveryBytes, backlogShare, ...sizes } = PARTITION_SIZES;
  const limits = coreLimits(config);
  const backlogBytesMax = (limits.backlogBytesMax ?? DEFAULT_CORE_LIMITS.backlogBytesMax) * backlogShare;
  const monotonicMs = (): number => performance.now();
  const streams = new Map<number, Streams>();
  const openJournal = async ({ partition, ...request }: JournalRequest): Promise<Journal> => {
    const found = streams.get(partition) ?? (await cluster.openStreams(partition));
    streams.set(partition, found);
    const minFreeBytes = Math.max(minFreeBytesOf(config), found.accountReserveBytes ?? 0);
    const own = { clock: clusterClock, monotonicMs, log: log.child({ partition }) };
    return openJetStreamJournal({ ...found, ...sizes, ...request, minFreeBytes, ...own });
  };
  return new ClusterNode({
    ...cluster,
    partitions,
    keptAtHome: KEPT_AT_HOME,
    leaseMs,
    openJournal,
    limitsOf: (partition) => ({
      ...limits,
      checkpointEveryCommits: CHECKPOINT_EVERY_COMMITS,
      ...(partition !== HOME && { checkpointEveryBytes, backlogBytesMax }),
      ...parts.limits,
    }),
    clock,
    clusterClock,
    monotonicMs,
    ids,
    log,
  });
}

/** A node's stats are the sums over the partitions that it leads. Adding up all nodes gives the cluster's stats. */
export function sourcesOf(
  node: ClusterNode,
  ownership: Ownership,
  config: Config,
): Omit<ApiSources, 'readiness'> {
  const { own, broker } = node;
  const journals = (): readonly Journal[] => own.all().map(({ journal }) => journal);
  return {
    broker: {
      queues: (prefix) => own.all().flatMap((partition) => partition.broker.queues(prefix)),
      queueStats: (name) => broker.queueStats(name),
    },
    figures: () => {
      const all = own.all().map((partition) => partition.broker.figures());
      const shortage = all.find((one) => one.shortage !== undefined)?.shortage;
      return { ...sums(all, FIGURES), shortage };
    },
    journal: {
      get shortage() {
        return journals().find(({ shortage }) => shortage !== undefined)?.shortage;
      },
      space: () => {
        const all = journals().map((journal) => journal.space());
        const freeBytes = Math.min(Number.MAX_SAFE_INTEGER, ...all.map((space) => space.freeBytes));
        return { ...sums(all, ['usedBytes']), freeBytes };
      },
      stats: () => {
        const all = journals().map((journal) => journal.stats());
        return { ...sums(all, COMMITS), commitMsMax: Math.max(0, ...all.map((one) => one.commitMsMax)) };
      },
    },
    partitionOf: (site) => node.access.catalog.partitionOf(site),
    cluster: (): ClusterStatus => ({
      ...ownership.status(),
      partitions: partitionsOf(node, ownership, config),
    }),
  };
}

const FIGURES = [
  'queues',
  'subChannels',
  'logs',
  'messages',
  'letters',
  'memoryBytes',
  'liveBytes',
  'checkpoints',
  'cleanedBytes',
] as const satisfies readonly (keyof BrokerFigures)[];
const COMMITS = [
  'entries',
  'bytes',
  'groups',
  'syncs',
  'commitMsTotal',
] as const satisfies readonly (keyof JournalStats)[];

function sums<K extends string>(
  all: readonly Readonly<Record<K, number>>[],
  keys: readonly K[],
): Record<K, number> {
  const total = keys.map((key) => [key, all.reduce((sum, one) => sum + one[key], 0)]);
  return Object.fromEntries(total) as Record<K, number>;
}

/** The state of each partition, according to the members' latest reports. */
function partitionsOf(node: ClusterNode, ownership: Ownership, config: Config): readonly ClusterPartition[] {
  const reports = ownership.members.map((member) => ({ id: member.id, ...reportOf(member) }));
  const { queue, log } = node.access.catalog.channels;
  const channels = new Map<number, number>();
  for (const { partition } of [...queue.values(), ...log.values()])
    channels.set(partition, (channels.get(partition) ?? 0) + 1);
  const standbys = ownership.status().members.filter(({ role }) => role === 'standby' || role === 'loading');
  return Array.from({ length: config.nats.partitions }, (_, partition) => {
    const owners = reports.flatMap(({ id, owns }) =>
      owns.filter((one) => one.partition === partition).map((one) => ({ owner: id, ...one })),
    );
    const [latest] = owners.sort((a, b) => b.epoch - a.epoch);
    const followers = reports.flatMap(({ id, follows }) =>
      follows.filter((one) => one.partition === partition).map(({ lag }) => ({ id, lag })),
    );
    return {
      partition,
      channels: channels.get(partition) ?? 0,
      ...(latest && {
        owner: latest.owner,
        epoch: latest.epoch,
        leaseAgeMs: latest.leaseAgeMs,
        letters: latest.letters,
      }),
      followers: partition === HOME ? standbys.map(({ id, lag }) => ({ id, lag })) : followers,
    };
  });
}
