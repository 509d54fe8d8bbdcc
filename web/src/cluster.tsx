import { api, Refusal, type ClusterStatus } from './api.js';
import { Failure } from './failure.js';
import { count } from './format.js';
import { Table, type Column } from './table.js';
import { usePoll } from './use-poll.js';

const EVERY_MS = 2_000;
type Member = ClusterStatus['members'][number];

const COLUMNS: readonly Column<Member>[] = [
  { title: 'Node', show: ({ id }) => id, by: ({ id }) => id },
  { title: 'Host', show: ({ host }) => host, by: ({ host }) => host },
  { title: 'Role', show: ({ role }) => role, by: ({ role }) => role },
  { title: 'Epoch', show: ({ epoch }) => count(epoch), by: ({ epoch }) => epoch },
  { title: 'Lag (messages)', show: ({ lag }) => count(lag), by: ({ lag }) => lag },
];

type Partition = NonNullable<ClusterStatus['partitions']>[number];

const PARTITION_COLUMNS: readonly Column<Partition>[] = [
  { title: 'Partition', show: ({ partition }) => count(partition), by: ({ partition }) => partition },
  { title: 'Leader', show: ({ owner = 'none' }) => owner, by: ({ owner = '' }) => owner },
  { title: 'Epoch', show: ({ epoch = 0 }) => count(epoch), by: ({ epoch = 0 }) => epoch },
  { title: 'Channels', show: ({ channels }) => count(channels), by: ({ channels }) => channels },
  {
    title: 'Outbox messages',
    show: ({ letters = 0 }) => count(letters),
    by: ({ letters = 0 }) => letters,
  },
];

export function ClusterPage() {
  const { data, error } = usePoll('cluster', (signal) => api<ClusterStatus>('cluster', { signal }), EVERY_MS);
  if (error instanceof Refusal && error.status === 404)
    return <p class="quiet">This broker is a single node, not part of a cluster.</p>;
  return (
    <section>
      <Failure error={error} />
      {data === undefined ? null : (
        <Table columns={COLUMNS} rows={data.members} keyOf={({ id }) => id} none="No nodes." />
      )}
      {data?.partitions === undefined ? null : (
        <Table
          columns={PARTITION_COLUMNS}
          rows={data.partitions}
          keyOf={({ partition }) => String(partition)}
          none="No partitions."
        />
      )}
    </section>
  );
}
