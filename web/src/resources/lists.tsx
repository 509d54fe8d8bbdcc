import type { Resource, Stats } from '../api/types.ts';
import { age, count, moment, nameOf, plural, rate, shorten } from '../lib/format.ts';
import { formatValue, valueAt } from '../lib/json.ts';
import { allKinds, presentationOf } from '../lib/protocols.ts';
import { linkTo } from '../lib/route.ts';
import { lagText } from '../partitions/tables.tsx';
import { TypeMark } from '../ui/layout.tsx';
import { Figure, type Column } from '../ui/table.tsx';
import { BlockedNote, groupsLink } from './groups.tsx';

const FILTER_CHARACTERS = 80;

export interface List {
  readonly page: string;
  readonly title: string;
  readonly about: string;
  readonly columns: readonly Column<Resource>[];
}

function figure(title: string, sort: string, show: (stats: Stats) => string): Column<Resource> {
  return { title, sort, look: 'number', show: ({ stats }) => <Figure text={show(stats)} /> };
}

function withBlocked(column: Column<Resource>): Column<Resource> {
  return {
    ...column,
    show: (row) => (
      <>
        {column.show(row)}
        <BlockedNote blocked={row.stats.blocked} href={groupsLink(row)} />
      </>
    ),
  };
}

function minor(column: Column<Resource>): Column<Resource> {
  return { ...column, look: 'number minor' };
}

function DeadLetterCount({ of: { links, stats } }: { readonly of: Resource }) {
  const { deadLetters = 0 } = stats;
  const queue = links.find(({ relation }) => relation === 'dead-letter');
  if (deadLetters === 0 || queue === undefined) return null;
  return (
    <a class="badge warning" href={linkTo(queue.kind, queue.id, { tab: 'messages' })}>
      {plural(deadLetters, 'dead letter')}
    </a>
  );
}

const NAME: Column<Resource> = {
  title: 'Name',
  look: 'main',
  sort: 'name',
  show: (resource) => (
    <>
      <a href={linkTo(resource.kind, resource.id)}>{nameOf(resource)}</a> <small>{scopeOf(resource)}</small>{' '}
      {resource.stats.pausedAt !== undefined && <span class="badge warning">paused</span>}{' '}
      <DeadLetterCount of={resource} />
    </>
  ),
};
const TYPE: Column<Resource> = {
  title: 'Type',
  show: (row) => <TypeMark of={row} />,
};
const READY = withBlocked(figure('Ready', 'ready', ({ ready }) => count(ready)));
const OLDEST = figure('Oldest', 'age', ({ oldestAgeMs }) => age(oldestAgeMs));
const CONSUMERS = figure('Consumers', 'consumers', ({ consumers }) => count(consumers));

/** The virtual host, project or account, which tells resources of the same name apart. */
function scopeOf({ id, definition: { vhost } }: Resource): string {
  if (typeof vhost === 'string') return vhost === '/' ? '' : vhost;
  return /^@(.+)\//.exec(id)?.[1] ?? '';
}

/** A part of a route. Each kind has its own fields for it. */
function partOf({ kind, definition }: Resource, part: 'from' | 'to' | 'filter'): string {
  return formatValue(
    presentationOf(kind)
      ?.[part]?.map((path) => valueAt(definition, path))
      .find(Boolean),
  );
}

function endColumn(title: string, relation: string, end: 'from' | 'to'): Column<Resource> {
  return {
    title,
    look: 'text',
    show: (route) => {
      const link = route.links.find((candidate) => candidate.relation === relation);
      const name = partOf(route, end);
      const next = end === 'from' ? route.nextTimes?.[0] : undefined;
      return (
        <>
          {link ? <a href={linkTo(link.kind, link.id)}>{name === '' ? link.id : name}</a> : name}
          {next !== undefined && (
            <div>
              <small>Next: {moment(next)}</small>
            </div>
          )}
        </>
      );
    },
  };
}

/** Only routes and shovels have a backlog. */
const STATE: Column<Resource> = {
  title: 'State',
  look: 'text',
  show: ({ definition, waiting, stats: { backlog } }) =>
    (backlog !== undefined || waiting !== undefined) && (
      <>
        {definition['paused'] === true ? (
          <span class="badge warning">paused</span>
        ) : waiting === undefined ? (
          <span class="badge">running</span>
        ) : (
          <span class="badge error">blocked</span>
        )}{' '}
        <small>
          {waiting} {backlog !== undefined && backlog > 0 && `${count(backlog)} waiting`}
        </small>
      </>
    ),
};

const FILTER: Column<Resource> = {
  title: 'Filter',
  look: 'text',
  show: (route) => {
    const filter = partOf(route, 'filter');
    return filter && <code>{shorten(filter, FILTER_CHARACTERS)}</code>;
  },
};

const WAITING = withBlocked(
  figure('Backlog', 'backlog', (stats) =>
    stats.partitionsWithUnknownLag === undefined ? count(stats.ready ?? stats.lag) : lagText(stats),
  ),
);

export const BACKLOG_COLUMNS = [NAME, TYPE, WAITING, minor(OLDEST), CONSUMERS];

export const LISTS: readonly List[] = [
  {
    page: 'queues',
    title: 'Queues',
    about: 'Everything that holds messages for consumers, in all protocols.',
    columns: [
      NAME,
      TYPE,
      READY,
      figure('In flight', 'inFlight', ({ inFlight }) => count(inFlight)),
      minor(figure('Delayed', 'delayed', ({ delayed }) => count(delayed))),
      OLDEST,
      minor(figure('In', 'inRate', ({ inRate }) => rate(inRate))),
      minor(figure('Out', 'outRate', ({ outRate }) => rate(outRate))),
      CONSUMERS,
    ],
  },
  {
    page: 'topics',
    title: 'Topics',
    about: 'Topics, exchanges and logs: everything that passes a message on to many receivers.',
    columns: [
      NAME,
      TYPE,
      {
        title: 'Subscriptions',
        look: 'number',
        show: ({ subscriptions, stats }) => <Figure text={count(subscriptions ?? stats.consumers)} />,
      },
      { title: 'Stored', look: 'number minor', show: ({ stats }) => <Figure text={count(stats.events)} /> },
      figure('Published', 'inRate', ({ inRate }) => rate(inRate)),
    ],
  },
  {
    page: 'groups',
    title: 'Consumer groups',
    about: 'Groups that read the partitions of topics, and how far they are behind.',
    columns: [NAME, TYPE, { ...CONSUMERS, title: 'Members' }, figure('Lag', 'lag', lagText)],
  },
  {
    page: 'routing',
    title: 'Routing',
    about: 'Routes between protocols, subscriptions, bindings, schedules, and aliases that share a queue.',
    columns: [
      NAME,
      TYPE,
      endColumn('From', 'source', 'from'),
      endColumn('To', 'target', 'to'),
      FILTER,
      STATE,
    ],
  },
];

export function listOf(kind: string): List | undefined {
  return LISTS.find(({ page }) => page === presentationOf(kind)?.list);
}

/** The kinds in a list, each with the title of its tab. */
export function tabsOf({ page }: List): Readonly<Record<string, string>> {
  return Object.fromEntries(
    allKinds().flatMap(({ kind, list, tab }) => (list === page ? [[kind, tab]] : [])),
  );
}
