import type { Memory } from '../api/gen/responses.ts';
import { bytes, moment } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { ChannelLink } from '../ui/channel-link.tsx';
import { Card, Facts, PageHeader } from '../ui/layout.tsx';
import { Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';

type Holding = Memory['holders'][number];

const EVERY_MS = 5_000;
const PARTS = { stored: 'Stored state', connections: 'Connections', requests: 'Incoming requests' };
const ACTIONS = {
  paused: 'Paused its deliveries',
  closed: 'Closed the connection',
  refused: 'Refused new messages',
};

function Holder({ of: { kind, name, peer } }: { readonly of: Holding }) {
  if (kind === 'queue') return <ChannelLink channel={name} />;
  if (kind === 'resource') return <>{name}</>;
  return (
    <>
      <a href={linkTo('connections', name)}>{name}</a> <small>{peer}</small>
    </>
  );
}

const HOLDER_COLUMNS: readonly Column<Holding>[] = [
  { title: 'Holder', look: 'main', show: (holding) => <Holder of={holding} /> },
  { title: 'Memory', look: 'number', show: (holding) => bytes(holding.bytes) },
];

const ACTION_COLUMNS: readonly Column<Memory['actions'][number]>[] = [
  ...HOLDER_COLUMNS,
  { title: 'Action', show: ({ action }) => ACTIONS[action] },
  { title: 'Time', show: ({ at }) => moment(at) },
];

function Report({ of: { residentBytes, parts, holders, actions } }: { readonly of: Memory }) {
  const figures = parts.map(({ part, usedBytes, limitBytes }): [string, string] => [
    limitBytes === undefined ? PARTS[part] : `${PARTS[part]}, of ${bytes(limitBytes)}`,
    bytes(usedBytes),
  ]);
  return (
    <>
      <Facts look="figures" entries={[['Whole process', bytes(residentBytes)], ...figures]} />
      <div class="columns">
        <Card title="Recent actions">
          {actions.length === 0 ? (
            <Empty icon="check" title="No client has been held back">
              <p>When memory runs short, the broker acts on the largest holder first.</p>
            </Empty>
          ) : (
            <Table
              label="Recent actions"
              columns={ACTION_COLUMNS}
              rows={actions}
              keyOf={({ at, action, name, peer = '' }) => `${at} ${action} ${name} ${peer}`}
            />
          )}
        </Card>
        <Card title="Largest holders">
          <Table
            label="Largest holders"
            columns={HOLDER_COLUMNS}
            rows={holders}
            keyOf={(holding) => String(holders.indexOf(holding))}
          />
        </Card>
      </div>
    </>
  );
}

export function MemoryPage() {
  const memory = useApi<Memory>('memory', EVERY_MS);
  return (
    <>
      <PageHeader
        title="Memory"
        about="Who holds this node's memory, and what the broker has done about it."
      />
      <Await of={memory}>{(report) => <Report of={report} />}</Await>
    </>
  );
}
