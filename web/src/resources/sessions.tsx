import type { ResourceDetail } from '../api/types.ts';
import { count, moment } from '../lib/format.ts';
import { stateTitlesOf } from '../messages/terms.ts';
import { countColumn } from '../partitions/tables.tsx';
import { ShortValue } from '../ui/code.tsx';
import { ConnectionLink } from '../ui/connection-link.tsx';
import { Card } from '../ui/layout.tsx';
import { Table, type Column } from '../ui/table.tsx';

type Session = NonNullable<ResourceDetail['sessions']>[number];

function showHolder({ lockedUntil, connection, consumer }: Session) {
  if (lockedUntil === undefined) return <span class="muted">Nobody</span>;
  return (
    <>
      <div>{connection ? <ConnectionLink connection={connection} /> : (consumer ?? 'Unnamed')}</div>
      <small>until {moment(lockedUntil)}</small>
    </>
  );
}

function showState({ state, stateSetAt }: Session) {
  if (stateSetAt === undefined) return <span class="muted">None</span>;
  return (
    <>
      <div>{state ? <ShortValue text={state.body} /> : 'Too large to show'}</div>
      <small>
        set {moment(stateSetAt)}
        {state?.bodyEncoding === 'base64' && ', shown as base64'}
      </small>
    </>
  );
}

export function Sessions({ resource }: { readonly resource: ResourceDetail }) {
  const { kind, sessions, sessionsTotal = 0 } = resource;
  if (sessions === undefined) return null;
  const titles = stateTitlesOf(kind);
  const columns: readonly Column<Session>[] = [
    { title: 'Session id', look: 'main', show: ({ id }) => id || '(empty)' },
    { title: 'Held by', look: 'text', show: showHolder },
    countColumn(titles.ready, 'ready'),
    countColumn(titles.inFlight, 'inFlight'),
    countColumn(titles.delayed, 'delayed'),
    { title: 'Session state', look: 'text', show: showState },
  ];
  return (
    <Card title="Sessions">
      {sessions.length === 0 ? (
        <p class="card-text">No session has messages, a holder or a state.</p>
      ) : (
        <Table label="Sessions" columns={columns} rows={sessions} keyOf={({ id }) => id} />
      )}
      {sessionsTotal > sessions.length && (
        <p class="card-text">{count(sessionsTotal - sessions.length)} more are not shown.</p>
      )}
    </Card>
  );
}
