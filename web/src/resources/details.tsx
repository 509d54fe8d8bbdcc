import type { ComponentChildren } from 'preact';
import { resourcePath } from '../api/client.ts';
import type { Field, HistoryPoint, Related, ResourceDetail } from '../api/types.ts';
import { age, bytes, count, duration, moment, nameOf, rate } from '../lib/format.ts';
import { isRecord, formatValue } from '../lib/json.ts';
import { presentationOf } from '../lib/protocols.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { stateTitlesOf } from '../messages/terms.ts';
import { GroupTables, lagText, TopicTables } from '../partitions/tables.tsx';
import { Chart, CHARTS } from '../ui/chart.tsx';
import { Copyable, JsonText } from '../ui/code.tsx';
import { Card, Facts, TypeMark } from '../ui/layout.tsx';
import { keyOf, labelOf } from './form-values.ts';
import { BlockedNote, groupsLink } from './groups.tsx';
import { listOf } from './lists.tsx';
import { Sessions } from './sessions.tsx';
import type { Receiver } from '../api/gen/responses.ts';
import { ConnectionLink } from '../ui/connection-link.tsx';
import { ReceiverLoad } from '../ui/receiver-load.tsx';

const HISTORY_MS = 5_000;

/** By the link's direction and relation. */
const RELATIONS: Readonly<Record<string, string>> = {
  'out source': 'Receives from',
  'in source': 'Passes messages to',
  'out target': 'Leads to',
  'in target': 'Receives from',
  'out dead-letter': 'Dead letters go to',
  'in dead-letter': 'Dead letters from',
  'out alternate': 'Unrouted go to',
  'in alternate': 'Unrouted from',
  'out alias': 'Same messages as',
  'in alias': 'Same messages as',
};

/** Nested settings by their dotted paths. */
function settingsOf(definition: Readonly<Record<string, unknown>>, prefix = ''): [string, string][] {
  return Object.entries(definition).flatMap(([name, value]): [string, string][] =>
    isRecord(value) ? settingsOf(value, `${prefix}${name}.`) : [[prefix + name, formatValue(value)]],
  );
}

/** A long name in camel case wraps between its words. */
function BreakableName({ name }: { readonly name: string }) {
  return <>{name.split(/(?<=[a-z])(?=[A-Z])/).flatMap((word) => [word, <wbr />])}</>;
}

function Setting({ value, field }: { readonly value: string; readonly field: Field | undefined }) {
  if (field?.unit === undefined) return <JsonText text={value} />;
  const isLong = field.unit === 'seconds' && Number(value) >= 120;
  return (
    <>
      <code>{value}</code>{' '}
      <small>
        {field.unit}
        {isLong && ` (${duration(Number(value) * 1000)})`}
      </small>
    </>
  );
}

export function Details({
  resource,
  fields,
}: {
  readonly resource: ResourceDetail;
  readonly fields: readonly Field[];
}) {
  const { addresses = {}, channel, stats } = resource;
  const isGroup = resource.role === 'reader';
  const names = Object.entries({
    URL: addresses.url,
    ARN: addresses.arn,
    'Resource name': addresses.name,
    'Channel name': channel,
  });
  const settings = settingsOf(resource.definition).filter(([, value]) => value !== '' && value !== '[]');
  return (
    <>
      {isGroup ? (
        <GroupFigures resource={resource} />
      ) : (
        listOf(resource.kind)?.page !== 'routing' && <Figures resource={resource} />
      )}
      {stats.backlog !== undefined && (
        <Facts
          look="figures"
          entries={[
            ['Backlog', count(stats.backlog)],
            ['Routed', rate(stats.inRate)],
          ]}
        />
      )}
      <TopicTables resource={resource} />
      <Sessions resource={resource} />
      <div class="columns">
        <div class="stack">
          {names.some(([, text]) => text !== undefined) && (
            <Card title="Addresses">
              <Facts
                entries={names.map(([name, text]) => [
                  name,
                  text && <Copyable text={text} what={`the ${name}`} />,
                ])}
              />
            </Card>
          )}
          <Card title="Settings">
            <Facts
              entries={settings.map(([key, value]) => [
                <BreakableName name={labelOf(key)} />,
                <Setting value={value} field={fields.find((field) => keyOf(field) === key)} />,
              ])}
            />
          </Card>
        </div>
        <div class="stack">
          {resource.nextTimes !== undefined && <NextTimes times={resource.nextTimes} />}
          <Links resource={resource} />
          {stats.ready !== undefined && <Consumers resource={resource} />}
        </div>
      </div>
    </>
  );
}

function GroupFigures({ resource }: { readonly resource: ResourceDetail }) {
  const { stats } = resource;
  return (
    <>
      <Facts
        look="figures"
        entries={[
          ['State', resource.state],
          ['Members', count(stats.consumers)],
          ['Lag', lagText(stats)],
        ]}
      />
      <GroupTables resource={resource} />
    </>
  );
}

function Figures({ resource }: { readonly resource: ResourceDetail }) {
  const points =
    useApi<{ points: readonly HistoryPoint[] }>(`${resourcePath(resource)}/history`, HISTORY_MS).data
      ?.points ?? [];
  const { stats, kind, subscriptions = stats.consumers } = resource;
  const titles = stateTitlesOf(kind);
  const isQueue = stats.ready !== undefined;
  const figures: [string, ComponentChildren][] = isQueue
    ? [
        [
          titles.ready,
          <>
            {count(stats.ready)}
            <BlockedNote blocked={stats.blocked} href={groupsLink(resource)} />
          </>,
        ],
        [titles.inFlight, count(stats.inFlight)],
        [titles.delayed, count(stats.delayed)],
        ['Oldest', age(stats.oldestAgeMs)],
        ['Consumers', count(stats.consumers)],
      ]
    : [
        ['Partitions', stats.partitions === undefined ? undefined : count(stats.partitions)],
        [
          presentationOf(kind)?.subscribe?.countLabel ??
            (stats.partitions === undefined ? 'Subscriptions' : 'Consumer groups'),
          count(subscriptions),
        ],
        ['Published', rate(stats.inRate)],
        [
          stats.partitions === undefined ? 'Stored messages' : 'Stored offsets',
          stats.events === undefined ? undefined : count(stats.events),
        ],
      ];
  return (
    <>
      <Facts
        look="figures"
        entries={[...figures, ['Size', stats.bytes === undefined ? undefined : bytes(stats.bytes)]]}
      />
      {isQueue && <QueueCounts stats={stats} />}
      <div class="charts">
        {(isQueue ? [CHARTS.depth, CHARTS.rates, CHARTS.age] : [CHARTS.published]).map((type) => (
          <Chart key={type.title} type={type} points={points} />
        ))}
      </div>
    </>
  );
}

function QueueCounts({ stats }: Pick<ResourceDetail, 'stats'>) {
  const shown = (value: number | undefined): string => (value === undefined ? 'Unknown' : count(value));
  return (
    <Facts
      look="figures"
      entries={[
        [
          'Sent',
          <>
            {shown(stats.sent)}
            <span class="figure-note muted">since the node's start</span>
          </>,
        ],
        ['Delivered', shown(stats.delivered)],
        ['Acknowledged', shown(stats.acknowledged)],
        ['Returned', shown(stats.returned)],
      ]}
    />
  );
}

function NextTimes({ times }: { readonly times: readonly number[] }) {
  const inUtc = (time: number): string =>
    `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  return (
    <Card title="Next times">
      <Facts entries={times.map((time) => [moment(time), <code>{inUtc(time)}</code>])} />
      {times.length === 0 && <p class="card-text">It is disabled, or its last time has passed.</p>}
    </Card>
  );
}

function Links({
  resource: { kind, id, related, relatedTotal, nextTimes, stats },
}: {
  readonly resource: ResourceDetail;
}) {
  // The other routes are edges of the map, which cannot be focused.
  const isOnMap = kind === 'alias' || nextTimes !== undefined || listOf(kind)?.page !== 'routing';
  return (
    <Card
      title="Linked resources"
      aside={isOnMap && <a href={linkTo('topology', '', { focus: `${kind}:${id}` })}>Show on the map</a>}
    >
      <Facts
        entries={related.map((link) => [
          RELATIONS[`${link.direction} ${link.relation}`] ?? link.relation,
          <Link link={link} deadLetters={link.relation === 'dead-letter' ? stats.deadLetters : undefined} />,
        ])}
      />
      {related.length === 0 && <p class="card-text">Nothing is linked to this resource.</p>}
      {relatedTotal > related.length && (
        <p class="card-text">{count(relatedTotal - related.length)} more are not shown.</p>
      )}
    </Card>
  );
}

function Link({
  link,
  deadLetters = 0,
}: {
  readonly link: Related;
  readonly deadLetters: number | undefined;
}) {
  return (
    <div class="linked">
      <span>
        {link.missing ? nameOf(link) : <a href={linkTo(link.kind, link.id)}>{nameOf(link)}</a>}{' '}
        {link.missing && <span class="badge error">missing</span>}
        {deadLetters > 0 && <span class="badge warning">{count(deadLetters)}</span>}
      </span>
      <TypeMark of={link} />
      {link.label !== undefined && <code class="muted">{link.label}</code>}
    </div>
  );
}

function ReceiverFacts({ of }: { readonly of: Receiver }) {
  const { name, connection } = of;
  return (
    <>
      <div>{connection ? <ConnectionLink connection={connection} /> : name || 'Unnamed'}</div>
      <div>
        <ReceiverLoad of={of} />
      </div>
      {connection && <small>{[name, connection.library].filter(Boolean).join(' · ')}</small>}
    </>
  );
}

function Consumers({ resource: { consumers, receivers, stats } }: { readonly resource: ResourceDetail }) {
  // Only the names are known if the queue's leader has not described its receivers.
  const entries =
    receivers?.map(
      (one) => [one.kind === 'poller' ? 'Poller' : 'Consumer', <ReceiverFacts of={one} />] as const,
    ) ??
    consumers.map(
      ({ kind, name }) => [kind === 'receive' ? 'Long poll' : 'Consumer', name || 'Unnamed'] as const,
    );
  return (
    <Card title="Consumers" aside={<a href="#/connections">Connections</a>}>
      <Facts entries={entries} />
      {entries.length === 0 && (
        <p class="card-text">
          No consumer is waiting for messages.
          {stats.idleMs !== undefined && (
            <>
              <br />
              The last receive was {duration(stats.idleMs)} ago.
            </>
          )}
        </p>
      )}
    </Card>
  );
}
