import type { ChannelName } from '../../core/channel-name.ts';
import type { MissedRoute, MissedRoutes } from '../../core/ports/observer.ts';
import { cluesOf } from './shared-ids.ts';
import { eventOf, type TraceEntry, type TracedEvent } from './slot.ts';
import type { TraceStore } from './store.ts';

/** How many routes one question may have compared with their messages. Older publishes are then listed without their misses. */
const COMPARED_MAX = 20_000;
/** What each publish counts as, besides its routes. */
const PUBLISH_COST = 10;

/** The `filtered` events that stand for the routes that a `published` event missed. They take no room in the store. */
export function missedEvents(published: TraceEntry, routes: readonly MissedRoute[]): TracedEvent[] {
  const { at, resource, resourceKind, messageId, sequence, publication } = published;
  return routes.map((route) => ({
    event: 'filtered',
    at,
    resource,
    resourceKind,
    messageId,
    sequence,
    clues: { publication },
    isMissedRoute: true,
    ...route,
  }));
}

/** Returns `MissedRoutes.read` for one question, with a cache and a limit on its work. */
export function missedRouteReader(): (
  missed: MissedRoutes,
  ...question: Parameters<MissedRoutes['read']>
) => readonly MissedRoute[] {
  const known = new Map<MissedRoutes, Map<string, readonly MissedRoute[]>>();
  let compared = 0;
  return (missed, key, isTarget) => {
    let routes = known.get(missed)?.get(key);
    if (routes === undefined && compared < COMPARED_MAX) {
      compared += PUBLISH_COST + missed.size;
      routes = missed.read(key, isTarget);
      known.getOrInsertComputed(missed, () => new Map<string, readonly MissedRoute[]>()).set(key, routes);
    }
    return routes ?? [];
  };
}

/** Like the store's `select`, with the missed routes of each publish. `isTarget` also finds those of publishes that do not match. */
export function selectWithMisses(
  store: TraceStore,
  question: {
    readonly matches: (event: TracedEvent) => boolean;
    readonly isTarget?: ((target: ChannelName) => boolean) | undefined;
    readonly max: number;
    readonly from?: number | undefined;
  },
): TracedEvent[] {
  const { matches, isTarget, max, from = 0 } = question;
  const routesOf = missedRouteReader();
  const found: TracedEvent[] = [];
  const oldest = Math.max(from, store.first);
  for (let sequence = store.next - 1; sequence >= oldest && found.length < max; sequence--) {
    const entry = store.at(sequence) as TraceEntry;
    const isMatch = matches(entry);
    if (entry.missed !== undefined && (isMatch || isTarget !== undefined))
      found.push(
        ...missedEvents(
          entry,
          routesOf(entry.missed, entry.routingKey ?? '', isMatch ? undefined : isTarget),
        ).reverse(),
      );
    if (isMatch) found.push({ ...eventOf(entry), clues: cluesOf(entry, store) });
  }
  return found.slice(0, max).reverse();
}
