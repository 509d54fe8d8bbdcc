import type { MetricSample } from '../../../base/duration-histogram.js';
import { inSlices } from '../../../base/slices.js';
import { BrokerError } from '../../../core/errors.js';
import { ON_CONTROLLER } from '../../../core/ports/placement.js';
import type { MetricFamily } from '../../kit/connector.js';
import type { ServerContext } from '../../kit/hosting/protocol.js';
import { lagOf } from '../../kit/resources/partitions.js';
import { offsetsOfGroup } from '../groups/offsets.js';
import { storedGroup, storedGroupIds } from '../groups/stored-groups.js';
import { channelOf } from '../topics/names.js';
import { allTopics } from '../topics/topics.js';

/** Each metric has at most this many series: those with the highest values. */
const SERIES_MAX = 1_000;

/** In a cluster, only the controller's leader reports them, so that a sum over the nodes is right. */
export async function lagMetrics(
  { ownBroker: broker, placement }: Pick<ServerContext, 'ownBroker' | 'placement'>,
  seriesMax = SERIES_MAX,
): Promise<readonly MetricFamily[]> {
  if (placement?.isHere(ON_CONTROLLER) === false) return [];
  const { registry } = broker;
  const topics = allTopics(registry).map(({ name, partitions }) => ({
    topic: name,
    logs: Array.from({ length: partitions }, (_, partition) => channelOf(name, partition)),
  }));
  // While a partition has no leader, its last known figures are better than a failed scrape.
  if (placement !== undefined)
    await Promise.resolve(broker.refresh(topics.flatMap(({ logs }) => logs))).catch((error: unknown) => {
      if (!(error instanceof BrokerError)) throw error;
    });
  const samples = { records: [], bytes: [], partitionLag: [], groupLag: [] } as Record<
    'records' | 'bytes' | 'partitionLag' | 'groupLag',
    MetricSample[]
  >;
  await inSlices(topics, ({ topic, logs }) => {
    const stats = logs.map((log) => broker.logStats(log));
    samples.records.push({ labels: { topic }, value: sum(stats.map((one) => one?.events ?? 0)) });
    samples.bytes.push({ labels: { topic }, value: sum(stats.map((one) => one?.bytes ?? 0)) });
  });
  await inSlices(storedGroupIds(registry), (group) => {
    const lags = offsetsOfGroup(registry, group).map(({ topic, partition, offset }) => ({
      labels: { group, topic, partition: String(partition) },
      value: lagOf(offset, broker.logStats(channelOf(topic, partition))),
    }));
    for (const lag of lags) samples.partitionLag.push(lag);
    samples.groupLag.push({ labels: { group }, value: sum(lags.map(({ value }) => value)) });
  });
  const gauge = (name: string, help: string, all: readonly MetricSample[]): MetricFamily => ({
    name: `polymq_kafka_${name}`,
    help,
    type: 'gauge',
    samples: all.toSorted((a, b) => b.value - a.value).slice(0, seriesMax),
  });
  const groupLag = gauge(
    'group_lag',
    `Lag of a consumer group over all its partitions, for the ${seriesMax} groups with the most.`,
    samples.groupLag,
  );
  const members = groupLag.samples.map(({ labels = {} }) => ({
    labels,
    value: storedGroup(registry, String(labels['group'])).members.length,
  }));
  return [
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
