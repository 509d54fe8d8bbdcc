import { useState } from 'preact/hooks';
import { api } from '../api/client.ts';
import type { Pairs } from '../api/types.ts';
import { bytes, moment, plural } from '../lib/format.ts';
import { knownProtocols } from '../lib/protocols.ts';
import { linkTo, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, Facts, PageHeader, Mark } from '../ui/layout.tsx';
import { Alert, Await, Empty, notify } from '../ui/states.tsx';
import { offsetOf, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.tsx';
import { ChannelLink } from '../ui/channel-link.tsx';
import type { Connection, ConnectionList } from '../api/gen/responses.ts';
import { PauseReasons } from '../ui/pause-reasons.tsx';
import { ReceiverLoad } from '../ui/receiver-load.tsx';

const CHANNELS_SHOWN = 3;

function Consumes({
  of: { consumes, receivers = [] },
  max,
}: {
  readonly of: Connection;
  readonly max: number;
}) {
  return (
    <>
      {consumes.slice(0, max).map((channel) => (
        <div key={channel}>
          <ChannelLink channel={channel} />
          {receivers
            .filter((one) => one.channel === channel)
            .map((one, index) => (
              <div key={index} title={one.name}>
                <small>
                  <ReceiverLoad of={one} />
                </small>
              </div>
            ))}
        </div>
      ))}
      {consumes.length > max && `and ${consumes.length - max} more`}
    </>
  );
}

function Protocol({ of: { protocol } }: { readonly of: Connection }) {
  const listener = knownProtocols().listeners.find(({ name }) => name === protocol);
  return <Mark of={{ protocol: listener?.protocol ?? '' }}>{listener?.title ?? protocol}</Mark>;
}

const COLUMNS: readonly Column<Connection>[] = [
  {
    title: 'Client',
    look: 'main',
    show: ({ id, name, peer, user, node, library, pauseReasons }) => (
      <>
        <a href={linkTo('connections', id)}>{name ?? peer}</a>{' '}
        <small>
          {[name && peer, user, node && `on ${node}`, library?.split(' ').slice(0, 2).join(' ')]
            .filter(Boolean)
            .join(' · ')}
        </small>
        {pauseReasons && (
          <div>
            <small>
              <PauseReasons reasons={pauseReasons} />
            </small>
          </div>
        )}
      </>
    ),
  },
  { title: 'Protocol', show: (connection) => <Protocol of={connection} /> },
  {
    title: 'Consumes',
    look: 'text',
    show: (connection) => <Consumes of={connection} max={CHANNELS_SHOWN} />,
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

function OneConnection({ of, close }: { readonly of: Connection; readonly close: () => void }) {
  return (
    <Card
      title={of.name ?? of.peer}
      aside={
        <button class="small" onClick={close}>
          Close connection
        </button>
      }
    >
      <Facts
        entries={[
          ['Protocol', <Protocol of={of} />],
          ['State', of.pauseReasons && <PauseReasons reasons={of.pauseReasons} />],
          ['Address', of.peer],
          ['User', of.user],
          ['Client library', of.library],
          ['Node', of.node],
          ['Since', moment(of.connectedAt)],
          ['Received', bytes(of.bytesIn)],
          ['Sent', bytes(of.bytesOut)],
          ['Consumes', of.consumes.length === 0 ? undefined : <Consumes of={of} max={Infinity} />],
        ]}
      />
    </Card>
  );
}

function Missing({ id, isCertain }: { readonly id: string; readonly isCertain: boolean }) {
  return (
    <Card>
      <Empty icon="plug" title={isCertain ? 'This connection has closed' : 'This connection was not found'}>
        <p>
          {isCertain ? `There is no open connection ${id}.` : 'It may be on a node that did not answer.'} Its
          client may have connected again: see <a href="#/connections">all connections</a>.
        </p>
      </Empty>
    </Card>
  );
}

function List(props: {
  readonly list: ConnectionList;
  readonly search: string;
  readonly offset: number;
  readonly ask: (connection: Connection) => void;
}) {
  const {
    list: { connections, total, unreachableNodes },
    search,
    offset,
    ask,
  } = props;
  return (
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
          columns={[...COLUMNS, closeColumn(ask)]}
          rows={connections}
          keyOf={({ id }) => id}
        />
      )}
      <Pager offset={offset} total={total} />
    </>
  );
}

/** All connections, or only the one with `id`. */
export function ConnectionsPage({
  id,
  params: { search = '', page },
}: {
  readonly id: string;
  readonly params: Pairs;
}) {
  const offset = offsetOf(page);
  const list = useApi<ConnectionList>(
    `connections${query(id === '' ? { search, offset, max: PAGE_SIZE } : { id })}`,
  );
  const [closing, setClosing] = useState<Connection>();
  const disconnect = async (connection: Connection): Promise<void> => {
    await api(`connections/${encodeURIComponent(connection.id)}`, { method: 'DELETE' });
    notify(`Closed the connection from ${connection.peer}.`);
    list.refresh();
  };
  return (
    <>
      {id === '' ? (
        <>
          <PageHeader title="Connections" about="The clients that are connected now." />
          <Card>
            <div class="toolbar">
              <SearchBox label="Search connections" value={search} />
            </div>
            <Await of={list}>
              {(data) => <List list={data} search={search} offset={offset} ask={setClosing} />}
            </Await>
          </Card>
        </>
      ) : (
        <>
          <PageHeader title={`Connection ${id}`} />
          <Await of={list}>
            {({ connections, unreachableNodes }) => {
              const one = connections.find((other) => other.id === id);
              return one ? (
                <OneConnection of={one} close={() => setClosing(one)} />
              ) : (
                <Missing id={id} isCertain={unreachableNodes === 0} />
              );
            }}
          </Await>
        </>
      )}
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
