import { monitorEventLoopDelay, type IntervalHistogram } from 'node:perf_hooks';
import type { ClusterPartition, ClusterStatus } from './cluster-status.js';
import type { DefineGauge } from './exposition.js';

/** Each sample wakes a process that rests. The histogram has the time between two, of which this much is no delay. */
const LOOP_SAMPLE_MS = 40;

/** For `processGauges`; whoever stops disables it. */
export function watchEventLoop(): IntervalHistogram {
  const delay = monitorEventLoopDelay({ resolution: LOOP_SAMPLE_MS });
  delay.enable();
  return delay;
}

export function clusterGauges(gauge: DefineGauge, status: () => ClusterStatus): void {
  gauge('cluster_members', 'Number of cluster nodes, by role.', () =>
    ['owner', 'standby', 'loading', 'gateway', 'draining', 'unknown'].map((role) => ({
      labels: { role },
      value: status().members.filter((member) => member.role === role).length,
    })),
  );
  gauge('cluster_owner', '1 if this node leads the controller partition (partition 0), otherwise 0.', () => [
    { value: status().leaseLeftMs === undefined ? 0 : 1 },
  ]);
  gauge(
    'cluster_lease_left_seconds',
    'Seconds until the leadership lease of this node expires unless it is renewed; 0 on a node that is not the leader.',
    () => [{ value: (status().leaseLeftMs ?? 0) / 1000 }],
  );
  gauge(
    'cluster_epoch',
    'Epoch of the current or most recent leadership of this node; 0 if it has never led.',
    () => {
      const { node, members } = status();
      return [{ value: members.find(({ id }) => id === node)?.epoch ?? 0 }];
    },
  );
  const help = 'Number of journal messages that each standby node has not read yet.';
  gauge('cluster_lag_messages', help, () =>
    status()
      .members.filter(({ role }) => role === 'standby' || role === 'loading')
      .map(({ id, host, lag }) => ({ labels: { member: id, host }, value: lag })),
  );
  if (status().partitions !== undefined) partitionGauges(gauge, status);
}

/** Each node tells of the partitions that it owns or follows, so that nothing counts twice in a sum over all. */
function partitionGauges(gauge: DefineGauge, status: () => ClusterStatus): void {
  const owned = (
    name: string,
    help: string,
    read: (partition: ClusterPartition) => number | undefined,
  ): void =>
    gauge(name, help, () => {
      const { node, partitions = [] } = status();
      return partitions
        .filter(({ owner }) => owner === node)
        .map((one) => ({ labels: { partition: String(one.partition) }, value: read(one) ?? 0 }));
    });
  owned('partition_epoch', 'Leadership epoch of each partition that this node leads.', (one) => one.epoch);
  owned(
    'partition_lease_age_seconds',
    'Seconds since this node last renewed its leadership lease for the partition.',
    (one) => (one.leaseAgeMs ?? 0) / 1000,
  );
  owned('partition_channels', 'Number of queues and logs in this partition.', (one) => one.channels);
  owned(
    'partition_letters',
    'Number of outbox messages in this partition that wait for delivery to other partitions.',
    (one) => one.letters,
  );
  gauge(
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
  gauge('partitions_unowned', 'Number of partitions without a leader, as seen by this node.', () => [
    { value: status().partitions?.filter(({ owner }) => owner === undefined).length ?? 0 },
  ]);
}

export function processGauges(gauge: DefineGauge, delay: IntervalHistogram, version: string): void {
  const seconds = (ns: number): number =>
    Number.isFinite(ns) ? Math.max(0, ns / 1e9 - LOOP_SAMPLE_MS / 1e3) : 0;
  gauge('event_loop_delay_seconds', 'Event loop delay in seconds since the last scrape, by quantile.', () => [
    { labels: { quantile: '0.5' }, value: seconds(delay.percentile(50)) },
    { labels: { quantile: '0.99' }, value: seconds(delay.percentile(99)) },
    { labels: { quantile: '1' }, value: seconds(delay.max) },
  ]);
  gauge(
    'process_cpu_seconds',
    'CPU time in seconds (user and system) used since the process started.',
    () => {
      const { user, system } = process.cpuUsage();
      return [{ value: (user + system) / 1e6 }];
    },
  );
  gauge('process_memory_bytes', 'Memory used by the process in bytes, by kind.', () => {
    const { rss, heapUsed, external, arrayBuffers } = process.memoryUsage();
    return Object.entries({ rss, heap_used: heapUsed, external, array_buffers: arrayBuffers }).map(
      ([kind, value]) => ({
        labels: { kind },
        value,
      }),
    );
  });
  gauge('process_uptime_seconds', 'Seconds since the process started.', () => [{ value: process.uptime() }]);
  gauge('build_info', 'Always 1. The labels give the Polymq and Node.js versions.', () => [
    { labels: { version, node: process.versions.node }, value: 1 },
  ]);
}
