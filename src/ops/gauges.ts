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
  gauge('cluster_members', 'Members of the cluster by role.', () =>
    ['owner', 'standby', 'loading', 'gateway', 'draining', 'unknown'].map((role) => ({
      labels: { role },
      value: status().members.filter((member) => member.role === role).length,
    })),
  );
  gauge('cluster_owner', '1 when this node is the owner.', () => [
    { value: status().leaseLeftMs === undefined ? 0 : 1 },
  ]);
  gauge(
    'cluster_lease_left_seconds',
    'How long the lease of this owner lasts without another renewal.',
    () => [{ value: (status().leaseLeftMs ?? 0) / 1000 }],
  );
  gauge('cluster_epoch', 'Epoch of the claim of this owner.', () => {
    const { node, members } = status();
    return [{ value: members.find(({ id }) => id === node)?.epoch ?? 0 }];
  });
  const help = 'Messages of the journal that a standby has not read yet.';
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
  owned('partition_epoch', 'Epoch of the claim, of each partition that this node owns.', (one) => one.epoch);
  owned(
    'partition_lease_age_seconds',
    'Time since its claim was renewed.',
    (one) => (one.leaseAgeMs ?? 0) / 1000,
  );
  owned('partition_channels', 'Its queues and logs.', (one) => one.channels);
  owned(
    'partition_letters',
    'Messages that wait in its outboxes for other partitions.',
    (one) => one.letters,
  );
  gauge(
    'partition_lag_messages',
    'Messages of a journal that this node follows and has not read yet.',
    () => {
      const { node, partitions = [] } = status();
      return partitions.flatMap(({ partition, followers }) =>
        followers
          .filter(({ id }) => id === node)
          .map(({ lag }) => ({ labels: { partition: String(partition) }, value: lag })),
      );
    },
  );
  gauge('partitions_unowned', 'Partitions that no node serves, as far as this one knows.', () => [
    { value: status().partitions?.filter(({ owner }) => owner === undefined).length ?? 0 },
  ]);
}

export function processGauges(gauge: DefineGauge, delay: IntervalHistogram, version: string): void {
  const seconds = (ns: number): number =>
    Number.isFinite(ns) ? Math.max(0, ns / 1e9 - LOOP_SAMPLE_MS / 1e3) : 0;
  gauge('event_loop_delay_seconds', 'Event-loop delay since the last scrape.', () => [
    { labels: { quantile: '0.5' }, value: seconds(delay.percentile(50)) },
    { labels: { quantile: '0.99' }, value: seconds(delay.percentile(99)) },
    { labels: { quantile: '1' }, value: seconds(delay.max) },
  ]);
  gauge('process_cpu_seconds', 'Processor time since the start.', () => {
    const { user, system } = process.cpuUsage();
    return [{ value: (user + system) / 1e6 }];
  });
  gauge('process_memory_bytes', 'Memory of the process.', () => {
    const { rss, heapUsed, external, arrayBuffers } = process.memoryUsage();
    return Object.entries({ rss, heap_used: heapUsed, external, array_buffers: arrayBuffers }).map(
      ([kind, value]) => ({
        labels: { kind },
        value,
      }),
    );
  });
  gauge('process_uptime_seconds', 'Time since the start.', () => [{ value: process.uptime() }]);
  gauge('build_info', 'Always 1; the version is a label.', () => [
    { labels: { version, node: process.versions.node }, value: 1 },
  ]);
}
