import type { ClusterHealth, ClusterStatus } from './cluster-status.ts';
import type { MetricSet } from './metric-set.ts';

type Server = ClusterHealth['servers'][number];

/** Whether the cluster can lose a host, as this node sees it. A value that is unknown has no sample. */
export function clusterHealthMetrics(metrics: MetricSet, status: () => ClusterStatus): void {
  metrics.gauge(
    'cluster_can_lose_host',
    'Whether the cluster can lose a host right now: 1 for the current answer, 0 for the other two.',
    () => {
      const current = status().health.canLoseHost;
      return ['yes', 'no', 'unknown'].map((answer) => ({
        labels: { answer },
        value: Number(answer === current),
      }));
    },
  );
  metrics.gauge('cluster_problems', 'Number of reasons why the answer is not yes, by code.', () => {
    const counts = new Map<string, number>();
    for (const { code } of status().health.reasons) counts.set(code, (counts.get(code) ?? 0) + 1);
    return [...counts].map(([code, value]) => ({ labels: { code }, value }));
  });
  metrics.gauge(
    'cluster_clock_offset_seconds',
    "This node's clock minus that of the other nodes, in seconds.",
    () => {
      const { node, members } = status();
      const offsetMs = members.find(({ id }) => id === node)?.clockOffsetMs;
      return offsetMs === undefined ? [] : offsetMs / 1000;
    },
  );
  const perServer = (
    name: string,
    help: string,
    read: (server: Server) => number | boolean | undefined,
  ): void =>
    metrics.gauge(`nats_server_${name}`, help, () =>
      status().health.servers.flatMap((server) => {
        const value = read(server);
        return value === undefined ? [] : [{ labels: { server: server.name }, value: Number(value) }];
      }),
    );
  perServer('up', '1 if the NATS server answers its peers, 0 if it is missing.', ({ state }) =>
    state === 'unknown' ? undefined : state !== 'missing',
  );
  perServer(
    'replicas_behind',
    'Number of stream replicas on the NATS server that lag or do not answer.',
    (one) => one.replicasBehind,
  );
  perServer(
    'sync_always',
    '1 if the NATS server syncs every write to disk, otherwise 0.',
    (one) => one.syncsAlways,
  );
  perServer('used_bytes', 'File storage in bytes that the NATS server uses.', (one) => one.usedBytes);
  perServer('limit_bytes', 'File storage in bytes that the NATS server may use.', (one) => one.limitBytes);
}
