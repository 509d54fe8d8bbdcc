import type { TraceEvent, Waiting } from '../api/types.ts';
import { linkTo } from '../lib/route.ts';
import { ConnectionLink } from '../ui/connection-link.tsx';
import { detailsOf } from './journey.ts';

/** A delivery also names the consumer's connection. */
export function EventDetails({ event }: { readonly event: TraceEvent }) {
  const connection = event.event === 'delivered' ? event.connection : undefined;
  return (
    <span class="details">
      {detailsOf(event)}
      {connection && (
        <>
          {' · '}
          <ConnectionLink connection={connection} />
          {connection.library && ` · ${productOf(connection.library)}`}
        </>
      )}
    </span>
  );
}

/** Why a message waits. In the sentence, the blocking message links to its trace and the consumer's address to its connection. */
export function WaitDetails({
  wait: { sentence, blockingMessageId, connection },
}: {
  readonly wait: Waiting;
}) {
  const links = [
    ...(blockingMessageId
      ? [{ text: `message ${blockingMessageId}`, href: linkTo('trace', blockingMessageId) }]
      : []),
    ...(connection
      ? [
          {
            text: `${connection.name === undefined ? '' : `${connection.name} `}at ${connection.address}`,
            href: linkTo('connections', connection.id),
          },
        ]
      : []),
  ];
  let rest = sentence;
  const linked = links.flatMap(({ text, href }) => {
    const at = rest.indexOf(text);
    if (at < 0) return [];
    const before = rest.slice(0, at);
    rest = rest.slice(at + text.length);
    return [before, <a href={href}>{text}</a>];
  });
  return (
    <span>
      {linked}
      {rest}
    </span>
  );
}

/** A user agent begins with its product and version, and may go on at length. */
function productOf(library: string): string {
  return /^\S+\/\S+/.exec(library)?.[0] ?? library;
}
