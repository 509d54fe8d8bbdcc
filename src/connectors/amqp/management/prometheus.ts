/** The metrics of RabbitMQ's Prometheus plug-in that have a meaning here. As there, each node reports its own clients and the queues that it leads. */
import type { MetricSample } from '../../../base/duration-histogram.ts';
import { inSlices } from '../../../base/slices.ts';
import { within } from '../../../base/within.ts';
import type { MetricFamily } from '../../kit/connector.ts';
import { AMQP_LIMITS } from '../config.ts';
import type { AdminContext } from '../shovels/running.ts';
import type { MessageCounts, Traffic } from '../model/message-counts.ts';
import { consumerCount, type Queue } from '../model/types.ts';
import { clusterNameOf } from '../topology/cluster-name.ts';
import { nodeUsage, type NodeFacts } from './views/node.ts';
import { queueStats } from './views/stats.ts';

/** A scrape waits this long for the consumers and counts of other nodes, and then uses the last known ones. */
const OTHER_NODES_MS_MAX = 1_000;

/** Each metric of a queue, with its key in `QueueRow.values` and its help. */
const OF_QUEUE = [
  ['messages', 'messages', 'Ready and unacknowledged messages.'],
  ['messages_ready', 'messages_ready', 'Messages that wait for a consumer.'],
  ['messages_unacked', 'messages_unacknowledged', 'Messages that are delivered and not yet acknowledged.'],
  ['messages_bytes', 'bytes', 'Size of the bodies of the ready and unacknowledged messages.'],
  ['consumers', 'consumers', 'AMQP and STOMP consumers.'],
  ['exchange_messages_published_total', 'publish', 'Messages that a queue has received.'],
  ['messages_delivered_ack_total', 'deliver', 'Deliveries to consumers that acknowledge.'],
  ['messages_delivered_total', 'deliver_no_ack', 'Deliveries to consumers that do not acknowledge.'],
  ['get_ack_total', 'get', 'Messages fetched by basic.get, to be acknowledged.'],
  ['get_total', 'get_no_ack', 'Messages fetched by basic.get without acknowledgement.'],
  ['get_empty_total', 'get_empty', 'Calls of basic.get that found no message.'],
  ['messages_redelivered_total', 'redeliver', 'Repeated deliveries.'],
  ['messages_acked_total', 'ack', 'Acknowledged messages.'],
] as const;

/** The names after `global_messages_` and after `channel_`, which is the older one, and the count. */
type Counted = readonly [
  global: string,
  channel: string,
  count: Exclude<keyof MessageCounts, `count${string}`>,
];

const PUBLISHING: readonly Counted[] = [
  ['received', 'messages_published', 'published'],
  ['confirmed', 'messages_confirmed', 'confirmed'],
  ['unroutable_returned', 'messages_unroutable_returned', 'returned'],
  ['unroutable_dropped', 'messages_unroutable_dropped', 'dropped'],
];
const RECEIVING: readonly Counted[] = [
  ['delivered_consume_manual_ack', 'messages_delivered_ack', 'delivered'],
  ['delivered_consume_auto_ack', 'messages_delivered', 'deliveredNoAck'],
  ['delivered_get_manual_ack', 'get_ack', 'got'],
  ['delivered_get_auto_ack', 'get', 'gotNoAck'],
  ['get_empty', 'get_empty', 'gotEmpty'],
  ['redelivered', 'messages_redelivered', 'redelivered'],
  ['acknowledged', 'messages_acked', 'acknowledged'],
];

interface QueueRow {
  readonly labels: { readonly vhost: string; readonly queue: string };
  readonly type: Queue['type'];
  readonly values: Readonly<Record<string, number>>;
}

export async function rabbitMqMetrics(
  context: AdminContext,
  node: NodeFacts,
): Promise<readonly MetricFamily[]> {
  return [
    ...(await nodeMetrics(context, node)),
    ...clientMetrics(context),
    ...messageMetrics(context),
    ...(await queueMetrics(context)),
  ];
}

function family(name: string, help: string, value: number | readonly MetricSample[]): MetricFamily {
  return {
    name: `rabbitmq_${name}`,
    help,
    type: name.endsWith('_total') ? 'counter' : 'gauge',
    samples: typeof value === 'number' ? [{ value }] : value,
  };
}

function sum<T>(items: readonly T[], read: (item: T) => number): number {
  return items.reduce((total, item) => total + read(item), 0);
}

function queueTypeLabel(type: string): { readonly queue_type: string } {
  return { queue_type: `rabbit_${type}_queue` };
}

async function nodeMetrics(context: AdminContext, node: NodeFacts): Promise<readonly MetricFamily[]> {
  const { broker, config, placement } = context;
  const usage = await nodeUsage(context, node);
  const identity = {
    rabbitmq_node: `polymq@${placement.node ?? 'localhost'}`,
    rabbitmq_cluster: clusterNameOf(broker.registry),
    rabbitmq_endpoint: config.rabbitmqMetrics === 'per-object' ? 'per-object' : 'aggregated',
  };
  return [
    family('identity_info', 'The names of the node and its cluster.', [{ labels: identity, value: 1 }]),
    family('build_info', 'The version of RabbitMQ that clients are told.', [
      { labels: { rabbitmq_version: config.serverVersion }, value: 1 },
    ]),
    family('erlang_uptime_seconds', 'Time since the start.', usage.uptime / 1000),
    family('alarms_memory_used_watermark', '1 during a memory alarm.', Number(usage.mem_alarm)),
    family('alarms_free_disk_space_watermark', '1 during a disk alarm.', Number(usage.disk_free_alarm)),
    family('process_resident_memory_bytes', 'Memory of the process.', usage.mem_used),
    family('resident_memory_limit_bytes', 'The memory at which an alarm would begin.', usage.mem_limit),
    family('disk_space_available_bytes', 'Free space for the store.', usage.disk_free),
    family('disk_space_available_limit_bytes', 'The free space of a disk alarm.', usage.disk_free_limit),
    family('process_open_fds', 'Open file descriptors.', usage.fd_used),
    family('process_max_fds', 'The limit on file descriptors.', usage.fd_total),
  ];
}

function clientMetrics({ connections, topology }: AdminContext): readonly MetricFamily[] {
  const sessions = [...connections.values()].flatMap((connection) => connection.info()?.session ?? []);
  const protocols = Object.entries<Traffic>(topology.traffic);
  const consumers = protocols.map(([protocol, traffic]) => ({
    labels: { protocol },
    value: sum(
      sessions.filter((session) => session.traffic === traffic),
      ({ channels }) => sum(channels.all(), (channel) => channel.consumers.size),
    ),
  }));
  // AMQP 1.0 has no channels.
  const { amqp091 } = topology.traffic;
  const channels = sum(sessions, (session) => (session.traffic === amqp091 ? session.channels.count : 0));
  const churn = (kind: string, open: number, opened: number): readonly MetricFamily[] => [
    family(kind, `Open AMQP and STOMP ${kind}.`, open),
    family(`${kind}_opened_total`, `AMQP and STOMP ${kind} that were opened.`, opened),
    family(`${kind}_closed_total`, `AMQP and STOMP ${kind} that were closed.`, opened - open),
  ];
  return [
    ...churn(
      'connections',
      sessions.length,
      sum(protocols, ([, traffic]) => traffic.connections),
    ),
    ...churn('channels', channels, amqp091.channels),
    family(
      'consumers',
      'AMQP and STOMP consumers.',
      sum(consumers, ({ value }) => value),
    ),
    family('global_consumers', 'AMQP and STOMP consumers, by protocol.', consumers),
  ];
}

function messageMetrics({ topology }: AdminContext): readonly MetricFamily[] {
  const protocols = Object.entries<Traffic>(topology.traffic);
  const publishing = protocols.map(([protocol, one]) => ({ labels: { protocol }, counts: one.publishing }));
  const receiving = protocols.flatMap(([protocol, one]) =>
    Object.entries(one.receiving).map(([type, counts]) => ({
      labels: { protocol, ...queueTypeLabel(type) },
      counts,
    })),
  );
  const both = (rows: typeof publishing, [global, channel, count]: Counted): readonly MetricFamily[] => {
    const help = `Messages of AMQP and STOMP clients: ${global.replaceAll('_', ' ')}.`;
    const samples = rows.map(({ labels, counts }) => ({ labels, value: counts[count] }));
    return [
      family(`global_messages_${global}_total`, help, samples),
      family(
        `channel_${channel}_total`,
        `${help} Without AMQP 1.0.`,
        sum(samples, ({ labels, value }) => (labels.protocol === 'amqp091' ? value : 0)),
      ),
    ];
  };
  const routed = protocols.map(([protocol, one]) => ({ labels: { protocol }, value: one.routed }));
  const delivered = receiving.map(({ labels, counts }) => ({
    labels,
    value: counts.delivered + counts.deliveredNoAck + counts.got + counts.gotNoAck,
  }));
  return [
    ...PUBLISHING.flatMap((counted) => both(publishing, counted)),
    ...RECEIVING.flatMap((counted) => both(receiving, counted)),
    family('global_messages_routed_total', 'Copies of published messages, one for each queue.', routed),
    family('global_messages_delivered_total', 'Messages delivered to AMQP and STOMP clients.', delivered),
  ];
}

async function queueMetrics(context: AdminContext): Promise<readonly MetricFamily[]> {
  const mode = context.config.rabbitmqMetrics;
  const { count, totals, rows } = await readQueues(context);
  const families = [family('queues', 'AMQP queues.', count)];
  if (mode !== 'per-object')
    families.push(...OF_QUEUE.map(([name, key, help]) => family(`queue_${name}`, help, totals[key] ?? 0)));
  if (mode === 'aggregated') return families;
  const prefix = mode === 'detailed' ? 'detailed_queue' : 'queue';
  await inSlices(OF_QUEUE, ([name, key, help]) => {
    const samples = rows.map(({ labels, values }) => ({ labels, value: values[key] ?? 0 }));
    families.push(family(`${prefix}_${name}`, help, samples));
  });
  const types = rows.map(({ labels, type }) => ({
    labels: { ...labels, ...queueTypeLabel(type), membership: 'leader' },
    value: 1,
  }));
  return [...families, family(`${prefix}_info`, 'The type of each queue.', types)];
}

/** The totals cover all queues that this node leads. Where there are too many for a row each, those with messages come first. */
async function readQueues({ broker, clock, placement, remoteStats, topology }: AdminContext) {
  const others = remoteStats?.clients(new URLSearchParams(), {}).catch(() => undefined);
  if (others !== undefined) await within(clock, OTHER_NODES_MS_MAX, others);
  const totals: Record<string, number> = {};
  const filled: QueueRow[] = [];
  const empty: QueueRow[] = [];
  let count = 0;
  for (const { name: vhost, queues } of topology.vhosts.all)
    await inSlices([...queues.values()], (queue) => {
      const { name, type, channel } = queue;
      if (!placement.owns(type === 'stream' ? { log: channel } : { queue: channel })) return;
      count++;
      const values: QueueRow['values'] = {
        ...queueStats(broker, queue).values,
        bytes: broker.queueStats(channel)?.bodyBytes ?? 0,
        consumers: consumerCount(queue),
      };
      for (const [, key] of OF_QUEUE) totals[key] = (totals[key] ?? 0) + (values[key] ?? 0);
      const rows = values['messages'] === 0 ? empty : filled;
      if (rows.length < AMQP_LIMITS.queuesWithSeries)
        rows.push({ labels: { vhost, queue: name }, type, values });
    });
  return { count, totals, rows: [...filled, ...empty].slice(0, AMQP_LIMITS.queuesWithSeries) };
}
