import { hasStatus } from '../api/client.ts';
import type { Cluster } from '../api/gen/responses.ts';
import { count } from '../lib/format.ts';
import { useApi } from '../lib/use-api.ts';
import { Card, PageHeader } from '../ui/layout.tsx';
import { Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { ClusterHealth } from './cluster-health.tsx';

type Member = Cluster['members'][number];
type Partition = NonNullable<Cluster['partitions']>[number];

const MEMBER_COLUMNS: readonly Column<Member>[] = [
  { title: 'Node', look: 'main', show: ({ id }) => id },
  { title: 'Host', show: ({ host }) => host },
  { title: 'Role', show: ({ role }) => <span class="badge">{role === 'owner' ? 'leader' : role}</span> },
  { title: 'Epoch', look: 'number', show: ({ epoch }) => count(epoch) },
  { title: 'Lag (messages)', look: 'number', show: ({ lag }) => count(lag) },
  {
    title: 'Clock offset',
    look: 'number',
    show: ({ clockOffsetMs: ms }) => (ms === undefined ? 'unknown' : `${count(ms)} ms`),
  },
];

const PARTITION_COLUMNS: readonly Column<Partition>[] = [
  { title: 'Partition', look: 'main', show: ({ partition }) => `Partition ${partition}` },
  { title: 'Leader', show: ({ owner }) => owner ?? <span class="badge error">none</span> },
  { title: 'Epoch', look: 'number', show: ({ epoch }) => count(epoch) },
  { title: 'Queues and logs', look: 'number', show: ({ channels }) => count(channels) },
  { title: 'Outbox messages', look: 'number', show: ({ letters }) => count(letters) },
];

export function ClusterPage() {
  const cluster = useApi<Cluster>('cluster');
  return (
    <>
      <PageHeader
        title="Cluster"
        about={cluster.data && `You are connected to the node ${cluster.data.node}.`}
      />
      {hasStatus(cluster.error, 404) ? (
        <Card>
          <Empty icon="cluster" title="Single node">
            <p>
              This broker is not part of a cluster. In a cluster, this page shows the nodes and the leader of
              each partition.
            </p>
          </Empty>
        </Card>
      ) : (
        <Await of={cluster}>
          {({ members, partitions, health }) => (
            <>
              <ClusterHealth health={cluster.error === undefined ? health : undefined} />
              <Card title="Nodes">
                <Table label="Nodes" columns={MEMBER_COLUMNS} rows={members} keyOf={({ id }) => id} />
              </Card>
              {partitions && (
                <Card title="Partitions">
                  <Table
                    label="Partitions"
                    columns={PARTITION_COLUMNS}
                    rows={partitions}
                    keyOf={({ partition }) => String(partition)}
                  />
                </Card>
              )}
            </>
          )}
        </Await>
      )}
    </>
  );
}
