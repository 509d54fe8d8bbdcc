import type { MetricSample } from '../../../base/duration-histogram.ts';
import { inSlices, mapInSteps, Slice } from '../../../base/slices.ts';
import { BrokerError } from '../../../core/errors.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { MetricFamily } from '../../kit/connector.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import { lagOf } from '../../kit/resources/partitions.ts';
import { offsetsOfGroup } from '../groups/offsets.ts';
import { GROUP_KIND, storedGroup, storedGroupIds, type GroupRecord } from '../groups/stored-groups.ts';
import { channelOf } from '../topics/names.ts';
import { allTopics, findTopic } from '../topics/topics.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { realTime } from '../../../base/clock.ts';
import { within } from '../../../base/within.ts';
import { mapInSlices } from '../session/lists.ts';
import { readGroupStats, shareGroupsIn, withShareOffsets, type GroupStats } from './group-stats.ts';

/** Each metric has at most this many series: those with the highest values. */
const SERIES_MAX = 1_000;
/** A share group whose partitions do not all answer in this time has no lag in the scrape. */
const SHARE_WAIT_MS = 1_000;

interface Sources extends Pick<ServerContext, 'ownBroker' | 'placement' | 'clock'> {
  /** With several partitions: the registries of the groups that this node coordinates. */
  readonly coordinated?: readonly RegistryView[] | undefined;
}

type Samples = Record<'records' | 'bytes' | 'partitionLag' | 'groupLag' | 'members', MetricSample[]>;

/** The controller's leader reports the topics, and each coordinator its groups, so that a sum over the nodes is right. */
async function readSamples({ ownBroker: broker, placement, clock, coordinated }: Sources): Promise<Samples> {
  const slice = new Slice();
  const read = new Set<ChannelName>();
  const topics = await slice.run(
    mapInSteps(placement.isHere(ON_CONTROLLER) ? allTopics(broker.registry) : [], ({ name, partitions }) => {
      const logs = Array.from({ length: partitions }, (_, partition) => channelOf(name, partition));
      for (const log of logs) read.add(log);
      return { topic: name, logs };
    }),
  );
  const groups = (coordinated ?? [broker.registry]).flatMap((registry) =>
    storedGroupIds(registry).map((group) => ({ group, registry })),
  );
  const sharing = (coordinated ?? [broker.registry]).flatMap((one) => shareGroupsIn(one, undefined));
  const shared = new Map<string, GroupStats | undefined>(sharing.map(({ id }) => [id, undefined]));
  const asking = mapInSlices(sharing, async (group) =>
    shared.set(group.id, await withShareOffsets(broker, group).catch(() => undefined)),
  );
  await within(realTime(clock), SHARE_WAIT_MS, asking);
  const offsetsOf = (registry: RegistryView, group: string): GroupStats['offsets'] =>
    shared.get(group)?.offsets ?? offsetsOfGroup(registry, group);
  const uncommittedLogs = (registry: RegistryView, group: string): ChannelName[] => {
    const offsets = offsetsOf(registry, group);
    const committed = new Set(offsets.map(({ topic, partition }) => channelOf(topic, partition)));
    const names = new Set([
      ...offsets.map(({ topic }) => topic),
      ...readGroupStats(registry, group).assignedTopics,
    ]);
    return [...names]
      .flatMap((name) =>
        Array.from({ length: findTopic(broker.registry, name)?.partitions ?? 0 }, (_, i) =>
          channelOf(name, i),
        ),
      )
      .filter((log) => !committed.has(log));
  };
  await inSlices(topics.length > 0 ? [] : groups, ({ group, registry }) => {
    for (const { topic, partition } of offsetsOf(registry, group)) read.add(channelOf(topic, partition));
    for (const log of uncommittedLogs(registry, group)) read.add(log);
  });
  if (slice.isSpent()) await slice.next();
  // While a partition has no leader, its last known stats are better than a failed scrape.
  await Promise.resolve(broker.refresh([...read])).catch((error: unknown) => {
    if (!(error instanceof BrokerError)) throw error;
  });
  const samples: Samples = { records: [], bytes: [], partitionLag: [], groupLag: [], members: [] };
  for (const { topic, logs } of topics) {
    if (slice.isSpent()) await slice.next();
    const stats = logs.map((log) => broker.logStats(log));
    samples.records.push({ labels: { topic }, value: sum(stats.map((one) => one?.events ?? 0)) });
    samples.bytes.push({ labels: { topic }, value: sum(stats.map((one) => one?.bytes ?? 0)) });
  }
  for (const { group, registry } of groups) {
    if (slice.isSpent()) await slice.next();
    if (shared.has(group) && shared.get(group) === undefined) continue;
    const lags = await slice.run(
      mapInSteps(offsetsOf(registry, group), ({ topic, partition, offset, finished }) => ({
        labels: { group, topic, partition: String(partition) },
        value: lagOf(offset, broker.logStats(channelOf(topic, partition)), finished),
      })),
    );
    for (const lag of lags) samples.partitionLag.push(lag);
    const value = sum(lags.map((one) => one.value));
    // Records without a commit may be unread, so a lag of 0 would claim too much.
    const others = value > 0 ? [] : uncommittedLogs(registry, group);
    const isKnown =
      lags.length + others.length > 0 && others.every((log) => lagOf(0, broker.logStats(log)) === 0);
    if (isKnown) samples.groupLag.push({ labels: { group }, value });
    samples.members.push({ labels: { group }, value: storedGroup(registry, group).members.length });
  }
  return samples;
}

/** The groups' series of the broker's metric. */
async function pauseMetric({ ownBroker, coordinated }: Sources, seriesMax: number): Promise<MetricFamily> {
  const paused: { readonly group: string; readonly pausedAt: number }[] = [];
  for (const registry of coordinated ?? [ownBroker.registry])
    await inSlices(storedGroupIds(registry), (group) => {
      const pausedAt = registry.get<GroupRecord>(GROUP_KIND, group)?.value.pausedAt;
      if (pausedAt !== undefined) paused.push({ group, pausedAt });
    });
  const longest = paused.sort((a, b) => a.pausedAt - b.pausedAt).slice(0, seriesMax);
  return {
    name: 'polymq_queue_paused',
    help: `1 for each consumer group that an operator has paused, for the ${seriesMax} longest pauses.`,
    type: 'gauge',
    samples: longest.map(({ group }) => ({ labels: { group }, value: 1 })),
  };
}

export async function lagMetrics(sources: Sources, seriesMax = SERIES_MAX): Promise<readonly MetricFamily[]> {
  if (!sources.placement.isHere(ON_CONTROLLER) && (sources.coordinated ?? []).length === 0) return [];
  const samples = await readSamples(sources);
  const gauge = (name: string, help: string, all: readonly MetricSample[]): MetricFamily => ({
    name: `polymq_kafka_${name}`,
    help,
    type: 'gauge',
    samples: all.toSorted((a, b) => b.value - a.value).slice(0, seriesMax),
  });
  const groupLag = gauge(
    'group_lag',
    `Lag of a consumer group over all its partitions, for the ${seriesMax} groups with the most. Partitions without a commit are left out, and so is a sum of 0 if they have records.`,
    samples.groupLag,
  );
  const shown = new Set(groupLag.samples.map(({ labels }) => labels?.['group']));
  const isShown = ({ labels }: MetricSample): number => Number(shown.has(labels?.['group']));
  // A group whose lag is unknown has members too.
  const members = samples.members.toSorted((a, b) => isShown(b) - isShown(a)).slice(0, seriesMax);
  return [
    await pauseMetric(sources, seriesMax),
    gauge(
      'partition_lag',
      `Offsets between a group's committed offset and the end of a partition, for the ${seriesMax} highest.`,
      samples.partitionLag,
    ),
    groupLag,
    gauge(
      'group_members',
      `Members of a consumer group, for the ${seriesMax} groups with the most lag.`,
      members,
    ),
    gauge(
      'topic_records',
      `Offsets that a topic keeps in all its partitions, for the ${seriesMax} longest topics.`,
      samples.records,
    ),
    gauge(
      'topic_bytes',
      `Stored size in bytes of a topic, for the ${seriesMax} largest topics.`,
      samples.bytes,
    ),
  ];
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
