import type { BrokerFigures } from '../core/broker.js';
import type { Broker } from '../core/broker-api.js';
import type { QueueStats } from '../core/queue/types.js';
import type { Journal } from '../core/ports/journal.js';
import type { ClusterStatus } from './cluster-status.js';
import { Exposition, type DefineGauge } from './exposition.js';
import { clusterGauges, processGauges, watchEventLoop } from './gauges.js';
import type { SecurityFigures } from './security/security.js';
import type { ConnectorStatus } from '../connectors/kit/connector.js';

/** Queues that get gauges of their own, deepest first; the totals always cover all. */
export const QUEUES_WITH_GAUGES_MAX = 200;

/** What is measured: plain counters that exist anyway, read when somebody asks. */
export interface MetricsSources {
  readonly broker: Pick<Broker, 'queues' | 'queueStats'>;
  readonly figures: () => BrokerFigures;
  readonly journal: Pick<Journal, 'shortage' | 'space' | 'stats'>;
  readonly connectors: () => readonly { readonly name: string; status(): ConnectorStatus }[];
  /** Absent: this broker runs alone. */
  readonly cluster?: (() => ClusterStatus) | undefined;
  readonly security: () => SecurityFigures;
  readonly version: string;
}

export interface Metrics {
  readonly contentType: string;
  /** The Prometheus text of this moment. */
  render(): string;
  stop(): void;
}

/** Defines what there is. Nothing is counted on the message path for it. */
export function createMetrics(sources: MetricsSources): Metrics {
  const exposition = new Exposition();
  const delay = watchEventLoop();
  let queues: readonly QueueStats[] = [];

  const { gauge } = exposition;
  queueGauges(gauge, () => queues);
  brokerGauges(gauge, sources.figures);
  journalGauges(gauge, sources.journal);
  connectorGauges(gauge, sources.connectors);
  securityGauges(gauge, sources.security);
  if (sources.cluster !== undefined) clusterGauges(gauge, sources.cluster);
  processGauges(gauge, delay, sources.version);

  return {
    contentType: exposition.contentType,
    render: () => {
      // Once a scrape: the gauges share it.
      queues = sources.broker
        .queues('')
        .map((name) => sources.broker.queueStats(name))
        .filter((stats) => stats !== undefined);
      const families = sources.connectors().flatMap((one) => one.status().families ?? []);
      const text = exposition.text(families);
      queues = [];
      delay.reset();
      return text;
    },
    stop: () => delay.disable(),
  };
}

const DEPTHS = ['ready', 'delayed', 'inFlight'] as const;
const DONE = ['sent', 'delivered', 'acknowledged', 'expired', 'deadLettered'] as const;

function queueGauges(gauge: DefineGauge, queues: () => readonly QueueStats[]): void {
  const sum = (read: (stats: QueueStats) => number): number =>
    queues().reduce((total, stats) => total + read(stats), 0);
  gauge('queues', 'Number of queues. A queue with message groups counts once.', () => [
    { value: queues().length },
  ]);
  gauge('messages', 'Number of messages in all queues, by state.', () =>
    DEPTHS.map((state) => ({ labels: { state: snake(state) }, value: sum((stats) => stats[state]) })),
  );
  gauge('messages_bytes', 'Total size in bytes of the messages in all queues.', () => [
    { value: sum((stats) => stats.bytes) },
  ]);
  gauge(
    'messages_since_start',
    'Number of messages since the broker started, by event. Deleted queues are not counted.',
    () => DONE.map((event) => ({ labels: { event: snake(event) }, value: sum((stats) => stats[event]) })),
  );
  gauge('consumers', 'Number of consumers on all queues.', () => [
    { value: sum((stats) => stats.consumers) },
  ]);
  gauge('waiters', 'Number of receive requests that are waiting for a message (long polls).', () => [
    { value: sum((stats) => stats.waiters) },
  ]);
  const help = `Number of messages in each of the ${QUEUES_WITH_GAUGES_MAX} longest queues, by state.`;
  gauge('queue_messages', help, () =>
    [...queues()]
      .sort((a, b) => depth(b) - depth(a))
      .slice(0, QUEUES_WITH_GAUGES_MAX)
      .flatMap((stats) =>
        DEPTHS.map((state) => ({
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

function brokerGauges(gauge: DefineGauge, figures: () => BrokerFigures): void {
  const one = (name: string, help: string, read: (now: BrokerFigures) => number): void =>
    gauge(name, help, () => [{ value: read(figures()) }]);
  one(
    'sub_channels',
    'Number of message groups (FIFO groups and ordering keys) in all queues.',
    (now) => now.subChannels,
  );
  one('logs', 'Number of logs (Pub/Sub topics, AMQP streams and Events Store channels).', (now) => now.logs);
  one('memory_bytes', 'Bytes of message data and indexes held in memory.', (now) => now.memoryBytes);
  const references =
    'Total size in bytes of stored messages and events. A body shared by several subscriptions counts once for each.';
  one('store_referenced_bytes', references, (now) => now.liveBytes);
  one('checkpoints', 'Number of checkpoints written since the broker started.', (now) => now.checkpoints);
  one(
    'cleaned_bytes',
    'Bytes of live data rewritten by journal compaction since the broker started.',
    (now) => now.cleanedBytes,
  );
  one(
    'damaged_messages',
    'Number of messages that were set aside since the broker started because their stored bytes are damaged.',
    (now) => now.damagedMessages ?? 0,
  );
  one(
    'sends_refused',
    '1 while the broker rejects sends because disk space or memory is low, otherwise 0.',
    (now) => (now.shortage === undefined ? 0 : 1),
  );
}

function journalGauges(gauge: DefineGauge, journal: MetricsSources['journal']): void {
  const one = (name: string, help: string, read: () => number): void =>
    gauge(name, help, () => [{ value: read() }]);
  one(
    'journal_entries',
    'Number of entries appended to the journal since the broker started.',
    () => journal.stats().entries,
  );
  one(
    'journal_appended_bytes',
    'Bytes appended to the journal since the broker started.',
    () => journal.stats().bytes,
  );
  one(
    'journal_groups',
    'Number of journal group commits since the broker started.',
    () => journal.stats().groups,
  );
  one(
    'journal_syncs',
    'Number of journal syncs to disk since the broker started.',
    () => journal.stats().syncs,
  );
  one(
    'journal_commit_seconds',
    'Seconds spent in journal commits since the broker started.',
    () => journal.stats().commitMsTotal / 1000,
  );
  one(
    'journal_commit_seconds_max',
    'Duration in seconds of the longest journal commit since the broker started.',
    () => journal.stats().commitMsMax / 1000,
  );
  one('store_used_bytes', 'Size of the store in bytes.', () => journal.space().usedBytes);
  one(
    'store_free_bytes',
    'Free space in bytes that is available to the store.',
    () => journal.space().freeBytes,
  );
  one(
    'store_low',
    '1 while the broker rejects sends because the store is nearly full, too slow or failing, otherwise 0.',
    () => (journal.shortage === undefined ? 0 : 1),
  );
}

function connectorGauges(gauge: DefineGauge, connectors: MetricsSources['connectors']): void {
  gauge('connector_connections', 'Number of open client connections, by connector.', () =>
    connectors().map((connector) => ({
      labels: { connector: connector.name },
      value: connector.status().connections,
    })),
  );
  gauge('connector_count', 'Statistics of each connector. The counter label names the statistic.', () =>
    connectors().flatMap((connector) =>
      Object.entries(connector.status().counters).map(([counter, value]) => ({
        labels: { connector: connector.name, counter },
        value,
      })),
    ),
  );
}

function securityGauges(gauge: DefineGauge, figures: () => SecurityFigures): void {
  gauge('access_refused', 'Number of operations denied by the access policy since the broker started.', () =>
    figures().refusals.map(({ kind, access, count }) => ({ labels: { kind, access }, value: count })),
  );
  gauge('tokens_refused', 'Number of invalid or expired tokens rejected since the broker started.', () => {
    const { tokensRefused } = figures();
    return tokensRefused === undefined ? [] : [{ value: tokensRefused }];
  });
}
