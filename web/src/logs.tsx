import { api, type LogStats, type Message } from './api.js';
import { Failure } from './failure.js';
import { bytes, count } from './format.js';
import { Messages } from './messages.js';
import { linkTo } from './route.js';
import { Table, type Column } from './table.js';
import { usePoll } from './use-poll.js';

const EVERY_MS = 2_000;
const NEWEST = 100;

const COLUMNS: readonly Column<LogStats>[] = [
  {
    title: 'Log',
    show: ({ channel }) => <a href={linkTo('logs', channel)}>{channel}</a>,
    by: ({ channel }) => channel,
  },
  { title: 'Events', show: ({ events }) => count(events), by: ({ events }) => events },
  {
    title: 'Last sequence',
    show: ({ lastSequence }) => `#${lastSequence}`,
    by: ({ lastSequence }) => lastSequence,
  },
  {
    title: 'Subscriptions',
    show: ({ subscriptions }) => count(subscriptions),
    by: ({ subscriptions }) => subscriptions,
  },
  { title: 'Size', show: (stats) => bytes(stats.bytes), by: (stats) => stats.bytes },
];

/** Topics of Pub/Sub and Events Store channels. */
export function LogsPage() {
  const { data, error } = usePoll(
    'logs',
    (signal) => api<{ logs: LogStats[]; more: boolean }>('logs', { signal }),
    EVERY_MS,
  );
  return (
    <section>
      <Failure error={error} />
      {data === undefined ? null : (
        <Table
          columns={COLUMNS}
          rows={data.logs}
          keyOf={({ channel }) => channel}
          none="No logs. Pub/Sub topics, AMQP streams and Events Store channels appear here."
        />
      )}
    </section>
  );
}

/** The newest events of a log, as they come. */
export function LogPage({ name }: { readonly name: string }) {
  const { data, error } = usePoll(
    name,
    (signal) =>
      api<{ events: Message[] }>(`logs/${encodeURIComponent(name)}/events?last=${NEWEST}`, { signal }),
    EVERY_MS,
  );
  return (
    <section>
      <p>
        <a href={linkTo('logs')}>All logs</a>
      </p>
      <h2>{name}</h2>
      <Failure error={error} />
      {data === undefined ? null : (
        <Messages
          messages={[...data.events].reverse()}
          none="No events. Nothing has been published, or all events have expired."
        />
      )}
    </section>
  );
}
