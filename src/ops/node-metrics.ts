import { monitorEventLoopDelay, type ELDHistogram } from 'node:perf_hooks';
import { memoryUsage } from '../base/memory/usage.ts';
import { clusterHealthMetrics } from './cluster-health-metrics.ts';
import type { ClusterPartition, ClusterStatus } from './cluster-status.ts';
import type { MetricSet } from './metric-set.ts';

/** Each sample wakes an idle process. Node.js records the time between samples, so this interval is subtracted from it. */
const LOOP_SAMPLE_MS = 40;

/** The monitor for `processMetrics`. The caller disables it when it stops. */
export function watchEventLoop(): ELDHistogram {
  const delay = monitorEventLoopDelay({ resolution: LOOP_SAMPLE_MS });
  delay.enable();
  return delay;
}

export function ioThreadMetrics(metrics: MetricSet, connections: () => readonly number[]): void {
  metrics.gauge('io_thread_connections', 'Open connections of each running I/O thread.', () =>
    connections().map((value, i) => ({ labels: { thread: String(i + 1) }, value })),
  );
}

export function clusterMetrics(metrics: MetricSet, status: () => ClusterStatus): void {
  metrics.gauge('cluster_members', 'Number of cluster nodes, by role.', () =>
    ['owner', 'standby', 'loading', 'gateway', 'draining', 'unknown'].map((role) => ({
      labels: { role },
      value: status().members.filter((member) => member.role === role).length,
    })),
  );
  metrics.gauge(
    'cluster_controller_leader',
    '1 if this node leads the controller partition (partition 0), otherwise 0.',
    () => (status().leaseLeftMs === undefined ? 0 : 1),
  );
  metrics.gauge(
    'cluster_lease_left_seconds',
    'Seconds until the leadership lease of this node expires unless it is renewed; 0 on a node that is not the leader.',
    () => (status().leaseLeftMs ?? 0) / 1000,
  );
  metrics.gauge(
    'cluster_epoch',
    'Epoch of the current or most recent leadership of this node; 0 if it has never led.',
    () => {
      const { node, members } = status();
      return members.find(({ id }) => id === node)?.epoch ?? 0;
    },
  );
  const help = 'Number of journal messages that each standby node has not read yet.';
  metrics.gauge('cluster_lag_messages', help, () =>
    status()
      .members.filter(({ role }) => role === 'standby' || role === 'loading')
      .map(({ id, host, lag }) => ({ labels: { member: id, host }, value: lag })),
  );
  metrics.gauge(
    'cluster_declaration_skipped',
    "1 for each declaration that this node, as the controller's leader, could not apply.",
    () => {
      const { node, skippedDeclarations: skipped } = status();
      const own = skipped?.node === node ? skipped.declarations : [];
      return own.map(({ place }) => ({ labels: { declaration: place }, value: 1 }));
    },
  );
  clusterHealthMetrics(metrics, status);
  if (status().partitions !== undefined) partitionMetrics(metrics, status);
}

/** Each node reports only the partitions that it leads or follows, so a sum over all nodes counts nothing twice. */
function partitionMetrics(metrics: MetricSet, status: () => ClusterStatus): void {
  const perLedPartition = (
    name: string,
    help: string,
    read: (partition: ClusterPartition) => number | undefined,
  ): void =>
    metrics.gauge(name, help, () => {
      const { node, partitions = [] } = status();
      return partitions
        .filter(({ owner }) => owner === node)
        .map((one) => ({ labels: { partition: String(one.partition) }, value: read(one) ?? 0 }));
    });
  perLedPartition(
    'partition_epoch',
    'Leadership epoch of each partition that this node leads.',
    (one) => one.epoch,
  );
  perLedPartition(
    'partition_lease_age_seconds',
    'Seconds since this node last renewed its leadership lease for the partition.',
    (one) => (one.leaseAgeMs ?? 0) / 1000,
  );
  perLedPartition(
    'partition_channels',
    'Number of queues and logs in this partition.',
    (one) => one.channels,
  );
  perLedPartition(
    'partition_outbox_messages',
    'Number of outbox messages in this partition that wait for delivery to other partitions.',
    (one) => one.letters,
  );
  metrics.gauge(
    'partition_lag_messages',
    'Number of journal messages that this node has not read yet, for each partition that it follows.',
    () => {
      const { node, partitions = [] } = status();
      return partitions.flatMap(({ partition, followers }) =>
        followers
          .filter(({ id }) => id === node)
          .map(({ lag }) => ({ labels: { partition: String(partition) }, value: lag })),
      );
    },
  );
  metrics.gauge(
    'partitions_without_leader',
    'Number of partitions without a leader, as seen by this node.',
    () => status().partitions?.filter(({ owner }) => owner === undefined).length ?? 0,
  );
}

export function processMetrics(metrics: MetricSet, delay: ELDHistogram, version: string): void {
  const seconds = (ns: number): number =>
    Number.isFinite(ns) ? Math.max(0, ns / 1e9 - LOOP_SAMPLE_MS / 1e3) : 0;
  metrics.gauge(
    'event_loop_delay_seconds',
    'Event loop delay in seconds since the last scrape, by quantile.',
    () => {
      const samples = [
        { labels: { quantile: '0.5' }, value: seconds(delay.percentile(50)) },
        { labels: { quantile: '0.99' }, value: seconds(delay.percentile(99)) },
        { labels: { quantile: '1' }, value: seconds(delay.max) },
      ];
      delay.reset();
      return samples;
    },
  );
  metrics.counter(
    'process_cpu_seconds_total',
    'CPU time in seconds (user and system) used since the process started.',
    () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  );
  metrics.gauge('process_memory_bytes', 'Memory used by the process in bytes, by kind.', () => {
    const { rss, heapUsed, external, arrayBuffers } = memoryUsage();
    return Object.entries({ rss, heap_used: heapUsed, external, array_buffers: arrayBuffers }).map(
      ([kind, value]) => ({
        labels: { kind },
        value,
      }),
    );
  });
  metrics.gauge('process_uptime_seconds', 'Seconds since the process started.', () => process.uptime());
  metrics.gauge('build_info', 'Always 1. The labels give the Polymq and Node.js versions.', () => [
    { labels: { version, node: process.versions.node }, value: 1 },
  ]);
}
