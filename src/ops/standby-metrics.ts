import type { ClusterStatus } from './cluster-status.ts';
import { METRICS_CONTENT_TYPE, MetricSet } from './metric-set.ts';
import type { Metrics } from './metrics.ts';
import { clusterMetrics, ioThreadMetrics, processMetrics, watchEventLoop } from './node-metrics.ts';
import { certificateMetrics, type CertificateExpiry } from './security/certificate-expiry.ts';

export interface StandbyMetricsSources {
  readonly cluster: () => ClusterStatus;
  /** Forwarded connections: those that are open, all since the start, and those that found no leader. */
  readonly forwarded: () => { readonly open: number; readonly total: number; readonly refused: number };
  readonly threadConnections: () => readonly number[];
  readonly certificates?: CertificateExpiry | undefined;
  readonly version: string;
}

/** The metrics of a node that leads no partition: its process, the cluster and the connections that it forwards. */
export function createStandbyMetrics({
  cluster,
  forwarded,
  threadConnections,
  certificates,
  version,
}: StandbyMetricsSources): Metrics {
  const metrics = new MetricSet();
  const delay = watchEventLoop();
  clusterMetrics(metrics, cluster);
  metrics.gauge(
    'forwarded_connections',
    'Number of open connections that this node forwards to the leader.',
    () => forwarded().open,
  );
  metrics.counter(
    'forwarded_connections_total',
    'Connections that this node forwarded to the leader.',
    () => forwarded().total,
  );
  metrics.counter(
    'forwarded_connections_refused_total',
    'Connections that this node closed because it found no leader in time.',
    () => forwarded().refused,
  );
  ioThreadMetrics(metrics, threadConnections);
  certificateMetrics(metrics, certificates);
  processMetrics(metrics, delay, version);
  return { contentType: METRICS_CONTENT_TYPE, render: () => metrics.render(), stop: () => delay.disable() };
}
