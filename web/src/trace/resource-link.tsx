import type { TraceEvent } from '../api/types.ts';
import { linkTo } from '../lib/route.ts';

/** The events that an exchange can have too. All others happen in a queue. */
const AT_EXCHANGES = ['published', 'filtered', 'dropped', 'refused', 'fault'];

/** Links to the resource at which these events happened. */
export function ResourceLink({ events }: { readonly events: readonly TraceEvent[] }) {
  const { resource = '', resourceKind = 'queue' } = events.find((one) => one.resourceKind) ?? events[0] ?? {};
  // Commands and queries are never stored, and have no page.
  if (resourceKind === 'commands' || resourceKind === 'queries') return <>{resource}</>;
  // A message that goes straight to a phone has only its protocol's prefix as its resource.
  if (resource.endsWith('.')) return <>{resource}</>;
  if (resourceKind === 'events') return <a href={linkTo('live', '', { channel: resource })}>{resource}</a>;
  // An exchange and a queue of one name have one channel, and so one lane. Its page then offers both.
  const mayBeExchange =
    events.every(({ event }) => AT_EXCHANGES.includes(event)) ||
    events.some(({ source }) => source === resource);
  const page = resourceKind === 'log' ? 'logs' : mayBeExchange ? 'channels' : 'queues';
  return <a href={linkTo(page, resource)}>{resource}</a>;
}
