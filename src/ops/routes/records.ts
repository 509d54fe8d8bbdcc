import type { ChannelName } from '../../core/channel-name.ts';
import type { RouteDefinition } from './definition.ts';
import type { StoredRoute } from '../../connectors/kit/resources/route-records.ts';
import { ROUTE_KIND } from '../../core/queue-state.ts';
import type { RegistryIndex, RegistryView } from '../../core/registry/types.ts';

/** The kind of a route in the admin API. */
export const ROUTE = 'route';
export { ROUTE_KIND };
export { INTERNAL_SUBSCRIPTION_KIND } from '../../connectors/kit/resources/route-records.ts';

export const ROUTE_LABEL_PREFIX = 'route ';

/** The channel whose leader runs a route. */
export type RoutePlace = { readonly queue: ChannelName } | { readonly log: ChannelName };

export interface RouteRecord extends StoredRoute {
  /** Without a `site`, it runs on the controller's leader. An edit removes the site. */
  readonly resolved?: (NonNullable<StoredRoute['resolved']> & { readonly site?: RoutePlace }) | undefined;
  readonly definition: RouteDefinition & { readonly name: string };
  /** It copies the events that its source's logs have stored since this time. A change of its source sets it again. */
  readonly createdAt: number;
  /** Of a route that was renamed: the name under which logs store its position. */
  readonly firstName?: string | undefined;
  /** The `start` that it had passed when that was edited. A later one skips nothing. */
  readonly passedStart?: string | undefined;
  /** It was paused through the admin API, and not by the configuration. */
  readonly isPausedByClient?: boolean | undefined;
}

const BY_ID: RegistryIndex = { kind: ROUTE_KIND, groupOf: ({ value }) => (value as RouteRecord).id };

export function findRoute(registry: RegistryView, id: string): RouteRecord | undefined {
  const [entry] = registry.scanGroup<RouteRecord>(BY_ID, id);
  return entry?.value;
}

export function deadLetterQueueOf(route: string): ChannelName {
  return `routes.${route}.dead-letters` as ChannelName;
}

export function isDeadLetterQueue(channel: ChannelName): boolean {
  return channel.startsWith('routes.') && channel.endsWith('.dead-letters');
}

export function positionName({ id, definition, firstName = definition.name }: RouteRecord): string {
  return `${ROUTE_LABEL_PREFIX}${firstName} ${id}`;
}

/** How traces and lists of consumers name a route. */
export function routeLabel({ definition }: RouteRecord): string {
  return ROUTE_LABEL_PREFIX + definition.name;
}

/** Unix ms, or 0 for a `start` that is no time. */
export function startTimeOf(start = 'new'): number {
  return start === 'new' || start === 'first' ? 0 : Date.parse(start);
}
