import { useState } from 'preact/hooks';
import { api, type QueueStats } from './api.js';
import { Failure } from './failure.js';
import { bytes, count } from './format.js';
import { linkTo } from './route.js';
import { Table, type Column } from './table.js';
import { usePoll } from './use-poll.js';

const EVERY_MS = 2_000;

const COLUMNS: readonly Column<QueueStats>[] = [
  {
    title: 'Queue',
    show: ({ channel }) => <a href={linkTo('queues', channel)}>{channel}</a>,
    by: ({ channel }) => channel,
  },
  { title: 'Ready', show: ({ ready }) => count(ready), by: ({ ready }) => ready },
  { title: 'In flight', show: ({ inFlight }) => count(inFlight), by: ({ inFlight }) => inFlight },
  { title: 'Delayed', show: ({ delayed }) => count(delayed), by: ({ delayed }) => delayed },
  { title: 'Consumers', show: (stats) => count(consumersOf(stats)), by: consumersOf },
  { title: 'Sent', show: ({ sent }) => count(sent), by: ({ sent }) => sent },
  {
    title: 'Acknowledged',
    show: ({ acknowledged }) => count(acknowledged),
    by: ({ acknowledged }) => acknowledged,
  },
  {
    title: 'Dead-lettered',
    show: ({ deadLettered }) => count(deadLettered),
    by: ({ deadLettered }) => deadLettered,
  },
  { title: 'Size', show: (stats) => bytes(stats.bytes), by: (stats) => stats.bytes },
];

function consumersOf({ consumers, waiters }: QueueStats): number {
  return consumers + waiters;
}

export function QueuesPage() {
  const [prefix, setPrefix] = useState('');
  const { data, error } = usePoll(
    prefix,
    (signal) =>
      api<{ queues: QueueStats[]; more: boolean }>(`queues?prefix=${encodeURIComponent(prefix)}`, { signal }),
    EVERY_MS,
  );
  return (
    <section>
      <label>
        Filter by name prefix{' '}
        <input
          type="search"
          value={prefix}
          placeholder="sqs."
          onInput={(event) => setPrefix(event.currentTarget.value)}
        />
      </label>
      <Failure error={error} />
      {data === undefined ? null : (
        <Table columns={COLUMNS} rows={data.queues} keyOf={({ channel }) => channel} none="No queues." />
      )}
      {data?.more === true ? (
        <p class="quiet">The list is truncated. Enter a name prefix to narrow it.</p>
      ) : null}
    </section>
  );
}
