import { DurationHistogram, type MetricSample } from '../base/duration-histogram.js';
import type { BrokerStats } from '../core/broker.js';
import type { Broker } from '../core/broker-api.js';
import { COUNTED_EVENTS, type CountedEvent } from '../core/queue/state/counted-events.js';
import type { QueueStats } from '../core/queue-types.js';
import type { Journal, JournalStats } from '../core/ports/journal.js';
import type { ClusterStatus } from './cluster-status.js';
import { METRICS_CONTENT_TYPE, MetricSet } from './metric-set.js';
import { clusterMetrics, processMetrics, watchEventLoop } from './node-metrics.js';
import type { SecurityFigures } from './security/security.js';
import type { ConnectorStatus } from '../connectors/kit/connector.js';

/** Only this many queues, the longest, get their own gauges. The totals cover all queues. */
export const QUEUES_WITH_GAUGES_MAX = 200;

/** What a scrape reads. */
export interface MetricsSources {
  readonly broker: Pick<Broker, 'queues' | 'queueStats'>;
  readonly figures: () => BrokerStats;
  readonly journal: Pick<Journal, 'shortage' | 'space' | 'stats'>;
  readonly connectors: () => readonly { readonly name: string; status(): ConnectorStatus }[];
  /** Absent on a single node. */
  readonly cluster?: (() => ClusterStatus) | undefined;
  readonly security: () => SecurityFigures;
  readonly version: string;
}

export interface Metrics {
  readonly contentType: string;
  /** The current values in Prometheus's text format. */
  render(): Promise<string>;
  stop(): void;
}

export function createMetrics(sources: MetricsSources): Metrics {
  const { broker, connectors, figures } = sources;
  const metrics = new MetricSet();
  const delay = watchEventLoop();
  // Listed once for each scrape, and shared by all metrics.
  let queues: readonly QueueStats[] = [];
  queueMetrics(metrics, () => queues, figures);
  brokerMetrics(metrics, figures);
  journalMetrics(metrics, sources.journal);
  connectorMetrics(metrics, connectors);
  securityMetrics(metrics, sources.security);
  if (sources.cluster !== undefined) clusterMetrics(metrics, sources.cluster);
  processMetrics(metrics, delay, sources.version);

  return {
    contentType: METRICS_CONTENT_TYPE,
    render: () => {
      queues = broker.queues('').flatMap((name) => broker.queueStats(name) ?? []);
      const text = metrics.render(connectors().flatMap((one) => one.status().families ?? []));
      queues = [];
      return text;
    },
    stop: () => delay.disable(),
  };
}

const STATES = ['ready', 'delayed', 'inFlight'] as const;

function queueMetrics(
  metrics: MetricSet,
  queues: () => readonly QueueStats[],
  figures: () => BrokerStats,
): void {
  const sum = (key: (typeof STATES)[number] | CountedEvent | 'bytes' | 'consumers' | 'waiters'): number =>
    queues().reduce((total, stats) => total + stats[key], 0);
  const events = (deleted?: BrokerStats['deletedQueueEvents']): MetricSample[] =>
    COUNTED_EVENTS.map((event) => ({
      labels: { event: snake(event) },
      value: sum(event) + (deleted?.[event] ?? 0),
    }));
  metrics.gauge(
    'queues',
    'Number of queues. A queue with message groups counts once.',
    () => queues().length,
  );
  metrics.gauge('messages', 'Number of messages in all queues, by state.', () =>
    STATES.map((state) => ({ labels: { state: snake(state) }, value: sum(state) })),
  );
  metrics.gauge('messages_bytes', 'Total size in bytes of the messages in all queues.', () => sum('bytes'));
  metrics.counter(
    'message_events_total',
    'Queue messages that were sent, delivered, acknowledged, expired or dead-lettered.',
    () => events(figures().deletedQueueEvents),
  );
  metrics.alias('messages_since_start', 'message_events_total', () => events());
  metrics.gauge('consumers', 'Number of consumers on all queues.', () => sum('consumers'));
  metrics.gauge(['long_polls', 'waiters'], 'Number of receive requests that are waiting for a message.', () =>
    sum('waiters'),
  );
  const help = `Number of messages in each of the ${QUEUES_WITH_GAUGES_MAX} longest queues, by state.`;
  metrics.gauge('queue_messages', help, () =>
    [...queues()]
      .sort((a, b) => depth(b) - depth(a))
      .slice(0, QUEUES_WITH_GAUGES_MAX)
      .flatMap((stats) =>
        STATES.map((state) => ({
          labels: { queue: stats.channel, state: snake(state) },
          value: stats[state],
        })),
      ),
  );
}

function depth(stats: QueueStats): number {
  return stats.ready + stats.delayed + stats.inFlight;
}

function snake(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}

function brokerMetrics(metrics: MetricSet, figures: () => BrokerStats): void {
  metrics.gauge(
    ['message_groups', 'sub_channels'],
    'Number of message groups (FIFO groups and ordering keys) in all queues.',
    () => figures().subChannels,
  );
  metrics.gauge(
    'logs',
    'Number of logs (Pub/Sub topics, AMQP streams and Events Store channels).',
    () => figures().logs,
  );
  metrics.gauge(
    'memory_bytes',
    'Bytes of message data and indexes held in memory.',
    () => figures().memoryBytes,
  );
  metrics.gauge(
    'store_referenced_bytes',
    'Total size in bytes of stored messages and events. A body shared by several subscriptions counts once for each.',
    () => figures().liveBytes,
  );
  metrics.counter(['checkpoints_total', 'checkpoints'], 'Checkpoints written.', () => figures().checkpoints);
  metrics.counter(
    ['compacted_bytes_total', 'cleaned_bytes'],
    'Bytes of live data that journal compaction rewrote.',
    () => figures().cleanedBytes,
  );
  metrics.counter(
    ['damaged_messages_total', 'damaged_messages'],
    'Messages that were set aside because their stored bytes are damaged.',
    () => figures().damagedMessages ?? 0,
  );
  metrics.gauge(
    ['resource_alarm', 'sends_refused'],
    '1 while the broker rejects sends because disk space or memory is low, otherwise 0.',
    () => Number(figures().shortage !== undefined),
  );
}

function journalMetrics(metrics: MetricSet, journal: MetricsSources['journal']): void {
  const stats = (): JournalStats => journal.stats();
  metrics.counter(
    ['journal_entries_total', 'journal_entries'],
    'Entries appended to the journal.',
    () => stats().entries,
  );
  metrics.counter(
    ['journal_appended_bytes_total', 'journal_appended_bytes'],
    'Bytes appended to the journal.',
    () => stats().bytes,
  );
  metrics.counter(
    ['journal_commits_total', 'journal_groups'],
    'Journal commits. One commit writes a group of entries.',
    () => stats().groups,
  );
  metrics.counter(
    ['journal_syncs_total', 'journal_syncs'],
    'Journal commits that were synced to disk or stored in NATS.',
    () => stats().syncs,
  );
  metrics.histogram(
    'journal_commit_duration_seconds',
    'Duration of journal commits, including the sync to disk or the wait for NATS.',
    () => (stats().commitDurations ?? new DurationHistogram()).samples(),
  );
  metrics.alias(
    'journal_commit_seconds',
    'journal_commit_duration_seconds_sum',
    () => stats().commitMsTotal / 1000,
  );
  metrics.gauge(
    'journal_commit_seconds_max',
    'Duration in seconds of the longest journal commit since the broker started.',
    () => stats().commitMsMax / 1000,
  );
  metrics.gauge('store_used_bytes', 'Size of the store in bytes.', () => journal.space().usedBytes);
  metrics.gauge(
    'store_free_bytes',
    'Free space in bytes that is available to the store.',
    () => journal.space().freeBytes,
  );
  metrics.gauge(
    'store_low',
    '1 while the broker rejects sends because the store is nearly full, too slow or failing, otherwise 0.',
    () => Number(journal.shortage !== undefined),
  );
}

function connectorMetrics(metrics: MetricSet, connectors: MetricsSources['connectors']): void {
  const each = (read: (connector: string, status: ConnectorStatus) => MetricSample[]) => () =>
    connectors().flatMap((one) => read(one.name, one.status()));
  metrics.gauge(
    'connector_connections',
    'Number of open client connections, by connector.',
    each((connector, { connections }) => [{ labels: { connector }, value: connections }]),
  );
  metrics.counter(
    'connector_events_total',
    'Requests, errors, deliveries and other events, by connector.',
    each((connector, { counters, gauges = [] }) =>
      Object.entries(counters)
        .filter(([name]) => !gauges.includes(name))
        .map(([name, value]) => ({ labels: { connector, event: name.replace(/_total$/, '') }, value })),
    ),
  );
  metrics.gauge(
    'connector_count',
    'Statistics of each connector, such as its open streams. For running totals, use polymq_connector_events_total.',
    each((connector, { counters }) =>
      Object.entries(counters).map(([counter, value]) => ({ labels: { connector, counter }, value })),
    ),
  );
}

function securityMetrics(metrics: MetricSet, figures: () => SecurityFigures): void {
  metrics.counter(
    ['access_refused_total', 'access_refused'],
    'Operations that the access policy denied.',
    () => figures().refusals.map(({ kind, access, count }) => ({ labels: { kind, access }, value: count })),
  );
  metrics.counter(
    ['tokens_refused_total', 'tokens_refused'],
    'Tokens that were rejected as invalid or expired.',
    () => figures().tokensRefused ?? [],
  );
}
