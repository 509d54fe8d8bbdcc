import type { Connection } from '../api/gen/responses.ts';

type Reason = NonNullable<Connection['pauseReasons']>[number];

/** A node of a later release may give a reason that is not here. */
const SENTENCES: Readonly<Record<string, string>> = {
  outage: 'A test has started an outage.',
  'resource-alarm': 'The broker cannot store its messages now, usually for lack of memory or disk space.',
  quota: 'Its user sends faster than the quota allows.',
  'request-memory': 'The memory for incoming messages is full.',
  'unread-output': 'The client is not reading what the broker sends.',
  'pending-writes': 'Its earlier messages are still being stored.',
  'pending-requests': 'Its earlier requests have not finished.',
  'bulk-input': 'It sends a lot while the broker is behind.',
  'publish-turn': 'It publishes faster than the broker reads, and waits for its turn.',
  'time-slice': 'The broker is busy, and serves other clients first.',
  opening: 'The broker is getting ready to serve it.',
} satisfies Record<Reason, string>;

/** Why the broker is not reading a connection. */
export function PauseReasons({ reasons }: { readonly reasons: readonly Reason[] }) {
  return (
    <span>
      <span class="badge warning">paused</span> {reasons.map((one) => SENTENCES[one] ?? one).join(' ')}
    </span>
  );
}
