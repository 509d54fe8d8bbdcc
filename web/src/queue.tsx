import { useState } from 'preact/hooks';
import { api, type Message, type QueueStats } from './api.js';
import { Failure } from './failure.js';
import { bytes, count } from './format.js';
import { Messages } from './messages.js';
import { QueueActions } from './queue-actions.js';
import { linkTo } from './route.js';
import { usePoll } from './use-poll.js';

const EVERY_MS = 2_000;
/** Messages may be large. */
const MESSAGES_EVERY_MS = 5_000;
const PAGE_SIZES = [10, 100, 1000];

/** One queue: its figures, its front, untouched, and what one may do with it. */
export function QueuePage({ name }: { readonly name: string }) {
  const [max, setMax] = useState(10);
  const path = `queues/${encodeURIComponent(name)}`;
  const stats = usePoll(
    name,
    async (signal) => {
      const { queues } = await api<{ queues: QueueStats[] }>(`queues?prefix=${encodeURIComponent(name)}`, {
        signal,
      });
      return queues.find(({ channel }) => channel === name);
    },
    EVERY_MS,
  );
  const front = usePoll(
    `${name} ${max}`,
    (signal) => api<{ messages: Message[] }>(`${path}/messages?max=${max}`, { signal }),
    MESSAGES_EVERY_MS,
  );
  return (
    <section>
      <p>
        <a href={linkTo('queues')}>All queues</a>
      </p>
      <h2>{name}</h2>
      <Failure error={stats.error ?? front.error} />
      {stats.data === undefined ? null : <Figures stats={stats.data} />}
      <QueueActions name={name} done={front.refresh} />
      <h3>
        First{' '}
        <select
          aria-label="Number of messages to show"
          value={String(max)}
          onChange={(event) => setMax(Number(event.currentTarget.value))}
        >
          {PAGE_SIZES.map((size) => (
            <option key={size} value={String(size)}>
              {size}
            </option>
          ))}
        </select>{' '}
        ready messages
      </h3>
      {front.data === undefined ? null : (
        <Messages messages={front.data.messages} none="No ready messages." />
      )}
    </section>
  );
}

function Figures({ stats }: { readonly stats: QueueStats }) {
  const figures: readonly (readonly [string, string])[] = [
    ['Ready', count(stats.ready)],
    ['In flight', count(stats.inFlight)],
    ['Delayed', count(stats.delayed)],
    ['Consumers', count(stats.consumers)],
    ['Waiting receives', count(stats.waiters)],
    ['Message groups', count(stats.subChannels)],
    ['Sent', count(stats.sent)],
    ['Delivered', count(stats.delivered)],
    ['Acknowledged', count(stats.acknowledged)],
    ['Expired', count(stats.expired)],
    ['Dead-lettered', count(stats.deadLettered)],
    ['Size', bytes(stats.bytes)],
  ];
  return (
    <>
      <dl class="figures">
        {figures.map(([title, value]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <details>
        <summary>Settings</summary>
        <pre>{JSON.stringify(stats.settings, undefined, 2)}</pre>
      </details>
    </>
  );
}
