import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import type { Resource, ResourceRouting } from '../../connectors/kit/resources/resources.js';
import { MESSAGE_EVENT_KINDS, type MessageEventKind, type ProtocolView } from '../../core/ports/observer.js';

/* The events that a wait can find at each kind of channel. An event that has a target is found there too. */

type Events = readonly MessageEventKind[];

const QUEUE_EVENTS: Events = MESSAGE_EVENT_KINDS.filter(
  (event) => event !== 'published' && event !== 'filtered',
);
const ROUTE_EVENTS: Events = ['published', 'dropped', 'fault', 'refused'];
export const TOPIC_EVENTS: Events = [...ROUTE_EVENTS, 'filtered', 'moved'];
/** A log does not track what its readers do with a message, and does not report what its retention removes. */
export const LOG_EVENTS: Events = ['published', 'enqueued', 'delivered', 'moved', 'fault', 'refused'];
const REQUEST_EVENTS: Events = ['published', 'dropped', 'delivered', 'acked', 'nacked', 'expired', 'refused'];

export const LIVE_EVENTS = {
  events: [...ROUTE_EVENTS, 'delivered'],
  commands: REQUEST_EVENTS,
  queries: REQUEST_EVENTS,
} as const satisfies Record<string, Events>;

export function eventsAt(
  { kind, role, usesLog }: Resource,
  { links, endpoints = [] }: ResourceRouting,
  { manager, view }: { readonly manager: ResourceManager; readonly view: ProtocolView },
): Events {
  const { description } = manager.collection(kind);
  // A route's events are reported at its source, which may not exist yet.
  if (description.edge === 'route') return MESSAGE_EVENT_KINDS;
  // The events of a subscription without a channel of its own are reported at its topic.
  if (description.edge !== undefined) {
    if (endpoints.length > 0) return QUEUE_EVENTS;
    return links.some(({ relation }) => relation === 'dead-letter') ? ['dead-lettered'] : [];
  }
  if (role === 'route') return ROUTE_EVENTS;
  if (role !== 'queue') {
    if (!usesLog || view.hasTopics) return TOPIC_EVENTS;
    if (view.readers !== undefined) return [...LOG_EVENTS, 'dropped', 'acked', 'dead-lettered'];
    // A stream is a log that has the kind of a queue, and gets routed messages and dead letters as a queue does.
    return description.role === 'queue' ? [...LOG_EVENTS, 'dropped', 'dead-lettered'] : LOG_EVENTS;
  }
  const others = manager.kinds.map((other) => ({ other, ...manager.collection(other).description }));
  const isSubscription = others.some(
    (one) => one.role === 'topic' && description.linksTo.includes(one.other),
  );
  if (isSubscription) return [...QUEUE_EVENTS, 'filtered'];
  const canSubscribe = others.some(({ edge, linksTo }) => edge === 'subscription' && linksTo.includes(kind));
  return canSubscribe ? MESSAGE_EVENT_KINDS : [...QUEUE_EVENTS, 'published'];
}
