import type { MessageGroup, MessageGroupList } from '../api/types.ts';
import { age, count, moment, plural } from '../lib/format.ts';
import { linkTo, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { stateTitlesOf } from '../messages/terms.ts';
import { countColumn } from '../partitions/tables.tsx';
import { ConnectionLink } from '../ui/connection-link.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { Figure, Table, type Column } from '../ui/table.tsx';

export function groupsLink(
  { kind, id }: { readonly kind: string; readonly id: string },
  search = '',
): string {
  return linkTo(kind, id, { tab: 'groups', search });
}

/** Stands below a count of ready messages, and says how many of them wait for their group. */
export function BlockedNote({
  blocked = 0,
  href,
}: {
  readonly blocked: number | undefined;
  readonly href: string;
}) {
  if (blocked === 0) return null;
  return (
    <a
      class="figure-note"
      href={href}
      title="They wait behind a held message of their group, or for their session's receiver."
    >
      {count(blocked)} blocked
    </a>
  );
}

function showHeld({ held }: MessageGroup) {
  if (held === undefined) return <span class="muted">None</span>;
  const { state, messageId = '', deliveries, since, until } = held;
  const end = state === 'delayed' ? 'returns at' : 'until';
  const facts = [
    deliveries > 1 && `delivered ${count(deliveries)} times`,
    since !== undefined && `since ${moment(since)}`,
    until === undefined ? 'no deadline' : `${end} ${moment(until)}`,
  ];
  return (
    <>
      <div>{messageId === '' ? 'Without a known id' : <code>{messageId}</code>}</div>
      <small>{facts.filter(Boolean).join(' · ')}</small>
    </>
  );
}

function showHolder({ held, lock }: MessageGroup) {
  const holder = lock ?? (held?.state === 'in-flight' ? held : undefined);
  if (holder === undefined)
    return <span class="muted">{held === undefined ? 'Nobody' : 'Waits for a retry'}</span>;
  const { connection, consumer = '' } = holder;
  return (
    <>
      <div>{connection ? <ConnectionLink connection={connection} /> : consumer || 'Unnamed'}</div>
      <small>{lock === undefined ? connection && consumer : `locked until ${moment(lock.until)}`}</small>
    </>
  );
}

function columnsOf(kind: string, term: string): readonly Column<MessageGroup>[] {
  const titles = stateTitlesOf(kind);
  return [
    {
      title: term.charAt(0).toUpperCase() + term.slice(1),
      look: 'main narrow',
      show: ({ id }) => id || '(empty)',
    },
    countColumn(titles.ready, 'ready'),
    countColumn('Of them blocked', 'blocked'),
    countColumn(titles.inFlight, 'inFlight'),
    { ...countColumn(titles.delayed, 'delayed'), look: 'number minor' },
    { title: 'Oldest', look: 'number', show: ({ oldestAgeMs }) => <Figure text={age(oldestAgeMs)} /> },
    { title: 'Held message', look: 'text', show: showHeld },
    { title: 'Held by', look: 'text', show: showHolder },
  ];
}

function notesOf({ term, groups, total, ungrouped, unsorted }: MessageGroupList, search: string): string {
  return [
    total === 0 &&
      (search === '' ? `No ${term} has messages.` : `No ${term} with messages contains “${search}”.`),
    total > groups.length && `${count(total - groups.length)} more are not shown.`,
    ungrouped > 0 && `Without a group, and so without an order: ${plural(ungrouped, 'ready message')}.`,
    unsorted > 0 && `Not sorted into groups yet: ${plural(unsorted, 'ready message')}.`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** An ordered queue by group: how many wait in each, and who holds the message before them. */
export function Groups(props: { readonly kind: string; readonly channel: string; readonly search: string }) {
  const { kind, channel, search } = props;
  const loaded = useApi<MessageGroupList>(`queues/${encodeURIComponent(channel)}/groups${query({ search })}`);
  return (
    <Card>
      <div class="toolbar">
        <SearchBox label="Search the groups" value={search} />
      </div>
      <Await of={loaded}>
        {(list) => (
          <>
            {list.groups.length > 0 && (
              <Table
                label="Groups"
                columns={columnsOf(kind, list.term)}
                rows={list.groups}
                keyOf={({ id }) => id}
              />
            )}
            {notesOf(list, search) !== '' && <p class="card-text">{notesOf(list, search)}</p>}
          </>
        )}
      </Await>
    </Card>
  );
}
