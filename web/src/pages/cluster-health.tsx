import type { Cluster } from '../api/gen/responses.ts';
import { bytes, count } from '../lib/format.ts';
import { Card } from '../ui/layout.tsx';
import { Table, type Column } from '../ui/table.tsx';

type Health = NonNullable<Cluster['health']>;

const TONES = {
  yes: 'good',
  no: 'error',
  unknown: 'warning',
  current: 'good',
  lagging: 'warning',
  missing: 'error',
};

function Badge({ value }: { readonly value: keyof typeof TONES }) {
  return <span class={`badge ${TONES[value]}`}>{value}</span>;
}

function formatSize(value: number | undefined): string {
  return value === undefined ? 'unknown' : bytes(value);
}

const SERVER_COLUMNS: readonly Column<Health['servers'][number]>[] = [
  { title: 'Server', look: 'main', show: ({ name }) => name },
  { title: 'State', show: ({ state }) => <Badge value={state} /> },
  {
    title: 'Syncs',
    show: ({ syncsAlways }) =>
      syncsAlways === undefined ? 'unknown' : syncsAlways ? 'always' : 'periodically',
  },
  { title: 'Replicas', look: 'number', show: ({ replicas }) => count(replicas) },
  { title: 'Behind', look: 'number', show: ({ replicasBehind }) => count(replicasBehind) },
  { title: 'Storage used', look: 'number', show: ({ usedBytes }) => formatSize(usedBytes) },
  { title: 'Limit', look: 'number', show: ({ limitBytes }) => formatSize(limitBytes) },
];

/** `health` is undefined when the node does not answer. */
export function ClusterHealth({ health }: { readonly health: Health | undefined }) {
  return (
    <>
      <Card
        title="Can this cluster lose a host right now?"
        aside={<Badge value={health?.canLoseHost ?? 'unknown'} />}
      >
        {health === undefined && <p class="card-text">This node gives no answer.</p>}
        {health?.canLoseHost === 'yes' && (
          <p class="card-text">Every replica is up to date, and another node is ready to take over.</p>
        )}
        {health?.reasons.map(({ answer, message }) => (
          <p key={message} class={`alert ${TONES[answer]}`}>
            {message}
          </p>
        ))}
      </Card>
      {health !== undefined && health.servers.length > 0 && (
        <Card title="NATS servers" aside={<span>Free storage: {formatSize(health.freeBytes)}</span>}>
          <Table
            label="NATS servers"
            columns={SERVER_COLUMNS}
            rows={health.servers}
            keyOf={({ name }) => name}
          />
        </Card>
      )}
    </>
  );
}
