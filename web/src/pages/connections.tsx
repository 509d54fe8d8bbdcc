import { useState } from 'preact/hooks';
import { api } from '../api/client.js';
import type { Pairs } from '../api/types.js';
import { bytes, moment, plural } from '../lib/format.js';
import { knownProtocols } from '../lib/protocols.js';
import { query } from '../lib/route.js';
import { useApi } from '../lib/use-api.js';
import { FormDialog } from '../ui/dialog.js';
import { SearchBox } from '../ui/inputs.js';
import { Card, PageHeader, Mark } from '../ui/layout.js';
import { Alert, Await, Empty, notify } from '../ui/states.js';
import { offsetOf, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.js';
import { ChannelLink } from '../ui/channel-link.js';

const CHANNELS_SHOWN = 3;

interface Connection {
  readonly id: string;
  readonly protocol: string;
  readonly node?: string;
  readonly peer: string;
  readonly user?: string;
  readonly name?: string;
  readonly connectedAt: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly consumes: readonly string[];
}

interface Connections {
  readonly connections: readonly Connection[];
  readonly total: number;
  readonly unreachableNodes: number;
}

const COLUMNS: readonly Column<Connection>[] = [
  {
    title: 'Client',
    look: 'main',
    show: ({ name, peer, user, node }) => (
      <>
        {name ?? peer} <small>{[name && peer, user, node && `on ${node}`].filter(Boolean).join(' · ')}</small>
      </>
    ),
  },
  {
    title: 'Protocol',
    show: ({ protocol }) => {
      const listener = knownProtocols().listeners.find(({ name }) => name === protocol);
      return <Mark of={{ protocol: listener?.protocol ?? '' }}>{listener?.title ?? protocol}</Mark>;
    },
  },
  {
    title: 'Consumes',
    look: 'text',
    show: ({ consumes }) => [
      ...consumes.slice(0, CHANNELS_SHOWN).map((channel) => (
        <div key={channel}>
          <ChannelLink channel={channel} />
        </div>
      )),
      consumes.length > CHANNELS_SHOWN && `and ${consumes.length - CHANNELS_SHOWN} more`,
    ],
  },
  { title: 'Since', show: ({ connectedAt }) => moment(connectedAt) },
  { title: 'Received', look: 'number minor', show: ({ bytesIn }) => bytes(bytesIn) },
  { title: 'Sent', look: 'number minor', show: ({ bytesOut }) => bytes(bytesOut) },
];

function closeColumn(ask: (connection: Connection) => void): Column<Connection> {
  return {
    title: 'Action',
    look: 'control',
    show: (connection) => (
      <button
        class="small"
        aria-label={`Close ${connection.name ?? connection.peer}`}
        onClick={() => ask(connection)}
      >
        Close
      </button>
    ),
  };
}

export function ConnectionsPage({ params: { search = '', page } }: { readonly params: Pairs }) {
  const offset = offsetOf(page);
  const list = useApi<Connections>(`connections${query({ search, offset, max: PAGE_SIZE })}`);
  const [closing, setClosing] = useState<Connection>();
  const disconnect = async ({ id, peer }: Connection): Promise<void> => {
    await api(`connections/${encodeURIComponent(id)}`, { method: 'DELETE' });
    notify(`Closed the connection from ${peer}.`);
    list.refresh();
  };
  return (
    <>
      <PageHeader title="Connections" about="The clients that are connected now." />
      <Card>
        <div class="toolbar">
          <SearchBox label="Search connections" value={search} />
        </div>
        <Await of={list}>
          {({ connections, total, unreachableNodes }) => (
            <>
              {unreachableNodes > 0 && (
                <Alert>{plural(unreachableNodes, 'node')} did not answer, so the list is incomplete.</Alert>
              )}
              {total === 0 ? (
                <Empty icon="plug" title={search === '' ? 'No connections' : 'No matches'}>
                  <p>
                    Point a client at one of the <a href="#/">endpoints</a>.
                  </p>
                </Empty>
              ) : (
                <Table
                  label="Connections"
                  columns={[...COLUMNS, closeColumn(setClosing)]}
                  rows={connections}
                  keyOf={({ id }) => id}
                />
              )}
              <Pager offset={offset} total={total} />
            </>
          )}
        </Await>
      </Card>
      {closing && (
        <FormDialog
          title="Close this connection?"
          button="Close connection"
          isDangerous
          submit={() => disconnect(closing)}
          close={() => setClosing(undefined)}
        >
          <p>
            The client at {closing.peer} is disconnected. Its unacknowledged messages will be delivered again,
            and it may reconnect.
          </p>
        </FormDialog>
      )}
    </>
  );
}
