import { DurationHistogram, type MetricSample } from '../base/duration-histogram.ts';
import type { MemoryAccount } from '../base/memory/account.ts';
import { nextTurn } from '../base/turn.ts';
import type { BrokerStats } from '../core/broker.ts';
import type { Journal, JournalStats } from '../core/ports/journal.ts';
import type { ClusterSource } from './cluster-status.ts';
import { memoryMetrics } from './memory-report.ts';
import { METRICS_CONTENT_TYPE, MetricSet } from './metric-set.ts';
import { clusterMetrics, ioThreadMetrics, processMetrics, watchEventLoop } from './node-metrics.ts';
import { QueueMetrics, type QueueSources } from './queue-metrics.ts';
import { certificateMetrics, type CertificateExpiry } from './security/certificate-expiry.ts';
import type { SecurityStats } from './security/security.ts';
import type { Connector, ConnectorStatus, MetricFamily } from '../connectors/kit/connector.ts';
import type { StorageQuotas } from '../core/storage-quotas/storage-quotas.ts';

type NamedStatus = ConnectorStatus & { readonly connector: string };

/** What a scrape reads. */
export interface MetricsSources extends QueueSources {
  readonly journal: Pick<Journal, 'resourceAlarm' | 'space' | 'stats'>;
  readonly connectors: () => readonly Pick<Connector, 'name' | 'status' | 'slowMetrics'>[];
  readonly routeMetrics?: () => Promise<readonly MetricFamily[]>;
  readonly problems?: () => Promise<readonly MetricFamily[]>;
  /** Absent on a single node. */
  readonly cluster?: ClusterSource | undefined;
  readonly security: () => SecurityStats;
  readonly certificates?: CertificateExpiry | undefined;
  readonly version: string;
  readonly memory?: MemoryAccount;
  /** The open connections of each I/O thread. */
  readonly threadConnections?: () => readonly number[];
  readonly storageQuotas?: StorageQuotas | undefined;
  /** The keys of the settings whose changes wait for a restart. */
  readonly restartNeeded?: () => readonly string[];
  readonly drops?: ReadonlyMap<string, number>;
}

export interface Metrics {
  readonly contentType: string;
  /** The current values in Prometheus's text format. */
  render(): Promise<string>;
  stop(): void;
}

export function createMetrics(sources: MetricsSources): Metrics {
  const { connectors, stats } = sources;
  const metrics = new MetricSet();
  const delay = watchEventLoop();
  const queues = new QueueMetrics(metrics, sources);
  // Read once for each scrape, and shared by all metrics.
  let statuses: readonly NamedStatus[] = [];
  brokerMetrics(metrics, stats);
  if (sources.memory !== undefined) memoryMetrics(metrics, sources.memory);
  ioThreadMetrics(metrics, () => sources.threadConnections?.() ?? []);
  metrics.counter('messages_dropped_total', 'Messages that the broker discarded, by reason.', () =>
    Array.from(sources.drops ?? [], ([reason, value]) => ({ labels: { reason }, value })),
  );
  if (sources.storageQuotas !== undefined) storageQuotaMetrics(metrics, sources.storageQuotas);
  journalMetrics(metrics, sources);
  connectorMetrics(metrics, () => statuses);
  securityMetrics(metrics, sources.security);
  certificateMetrics(metrics, sources.certificates);
  metrics.gauge(
    'restart_needed',
    '1 if a changed setting or file of this node needs a restart, otherwise 0.',
    () => Math.min(1, sources.restartNeeded?.().length ?? 0),
  );
  if (sources.cluster !== undefined) clusterMetrics(metrics, sources.cluster);
  processMetrics(metrics, delay, sources.version);

  const scrape = async (): Promise<string> => {
    await queues.scan();
    const families = [...queues.families(), ...((await sources.routeMetrics?.()) ?? [])];
    if (sources.problems !== undefined) families.push(...(await sources.problems()));
    for (const connector of connectors()) families.push(...((await connector.slowMetrics?.()) ?? []));
    await nextTurn();
    statuses = connectors().map((one) => ({ connector: one.name, ...one.status() }));
    return metrics.render([...families, ...statuses.flatMap((status) => status.families ?? [])]);
  };
  return { contentType: METRICS_CONTENT_TYPE, render: shared(scrape), stop: () => delay.disable() };
}

/**
 * Runs one scrape at a time. All callers that arrive during a scrape share the next one, so nobody gets values from before the call.
 * Each caller gets the text in an event loop turn of its own, because writing it to many sockets takes time too.
 */
function shared(scrape: () => Promise<string>): () => Promise<string> {
  let next: Promise<string> | undefined;
  let answered: Promise<unknown> = Promise.resolve();
  return () => {
    const text = (next ??= answered.then(() => {
      next = undefined;
      return scrape();
    }));
    const answer = answered.then(() => text).finally(nextTurn);
    answered = answer.catch(() => undefined);
    return answer;
  };
}

function brokerMetrics(metrics: MetricSet, stats: () => BrokerStats): void {
  metrics.gauge(
    'message_groups',
    'Number of message groups (FIFO groups and ordering keys) in all queues.',
    () => stats().subChannels,
  );
  metrics.gauge(
    'logs',
    'Number of logs: topics, streams and Events Store channels that keep their messages.',
    () => stats().logs,
  );
  metrics.gauge(
    'memory_bytes',
    'Bytes of message data and indexes held in memory.',
    () => stats().memoryBytes,
  );
  metrics.gauge(
    'store_referenced_bytes',
    'Total size in bytes of stored messages and events. A body shared by several subscriptions counts once for each.',
    () => stats().liveBytes,
  );
  metrics.counter('checkpoints_total', 'Checkpoints written.', () => stats().checkpoints);
  metrics.counter(
    'compacted_bytes_total',
    'Bytes of live data that journal compaction rewrote.',
    () => stats().cleanedBytes,
  );
  metrics.counter(
    'damaged_messages_total',
    'Messages that were set aside because their stored bytes are damaged.',
    () => stats().damagedMessages ?? 0,
  );
  metrics.gauge(
    'resource_alarm',
    '1 while the broker rejects sends because disk space or memory is low, otherwise 0.',
    () => Number(stats().resourceAlarm !== undefined),
  );
  metrics.gauge(
    'disk_alarm',
    '1 while the broker rejects sends because the store is nearly full or has fallen behind, otherwise 0.',
    () => Number(stats().alarms?.includes('disk') === true),
  );
  metrics.gauge('memory_alarm', '1 while the broker rejects sends because memory is low, otherwise 0.', () =>
    Number(stats().alarms?.includes('memory') === true),
  );
  metrics.gauge(
    'store_unavailable',
    '1 while the store has failed or does not respond, so that consumers cannot be served either, otherwise 0.',
    () => Number(stats().outage !== undefined),
  );
}

function journalMetrics(metrics: MetricSet, { journal, cluster }: MetricsSources): void {
  const stats = (): JournalStats => journal.stats();
  metrics.counter('journal_entries_total', 'Entries appended to the journal.', () => stats().entries);
  metrics.counter('journal_appended_bytes_total', 'Bytes appended to the journal.', () => stats().bytes);
  metrics.counter(
    'journal_commits_total',
    'Journal commits. One commit writes a group of entries.',
    () => stats().groups,
  );
  metrics.counter(
    'journal_syncs_total',
    'Journal commits that were synced to disk or stored in NATS.',
    () => stats().syncs,
  );
  metrics.histogram(
    'journal_commit_duration_seconds',
    'Duration of journal commits, including the sync to disk or the wait for NATS.',
    () => (stats().commitDurations ?? new DurationHistogram()).samples(),
  );
  metrics.gauge(
    'journal_commit_seconds_max',
    'Duration in seconds of the longest journal commit since the broker started.',
    () => stats().commitMsMax / 1000,
  );
  metrics.gauge('store_used_bytes', 'Size of the store in bytes.', () => journal.space().usedBytes);
  metrics.gauge(
    'store_free_bytes',
    'Free space in bytes that is available to the store. NaN on a cluster node that cannot see the limit of NATS.',
    () => {
      const { freeBytes } = journal.space();
      return cluster !== undefined && freeBytes === Number.MAX_SAFE_INTEGER ? NaN : freeBytes;
    },
  );
  metrics.gauge(
    'store_low',
    '1 while the broker rejects sends because the store is nearly full, too slow or failing, otherwise 0.',
    () => Number(journal.resourceAlarm !== undefined),
  );
}

function storageQuotaMetrics(metrics: MetricSet, { all }: StorageQuotas): void {
  metrics.gauge('storage_quota_used_bytes', 'Bytes that the channels of a storage quota keep.', () =>
    all.map(({ name, usedBytes }) => ({ labels: { quota: name }, value: usedBytes })),
  );
  metrics.gauge('storage_quota_limit_bytes', 'The limit of a storage quota.', () =>
    all.map(({ name, bytesMax }) => ({ labels: { quota: name }, value: bytesMax })),
  );
}

function connectorMetrics(metrics: MetricSet, statuses: () => readonly NamedStatus[]): void {
  const each = (read: (connector: string, status: ConnectorStatus) => MetricSample[]) => () =>
    statuses().flatMap((status) => read(status.connector, status));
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
    'Current numbers of each connector, such as its open streams.',
    each((connector, { counters, gauges = [] }) =>
      Object.entries(counters)
        .filter(([name]) => gauges.includes(name))
        .map(([counter, value]) => ({ labels: { connector, counter }, value })),
    ),
  );
}

function securityMetrics(metrics: MetricSet, stats: () => SecurityStats): void {
  metrics.counter('access_refused_total', 'Operations that the access policy denied.', () =>
    stats().refusals.map(({ kind, access, count }) => ({ labels: { kind, access }, value: count })),
  );
  metrics.counter(
    'tokens_refused_total',
    'Tokens that were rejected as invalid or expired.',
    () => stats().tokensRefused ?? [],
  );
  metrics.counter(
    'quota_actions_total',
    "Sends that a user's quota slowed or refused, and connections that it refused.",
    () =>
      Object.entries<number>(stats().quotaActions ?? {}).map(([action, value]) => ({
        labels: { action },
        value,
      })),
  );
}
