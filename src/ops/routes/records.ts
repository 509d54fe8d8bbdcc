import type { ChannelName } from '../../core/channel-name.js';
import type { RouteDefinition } from './definition.js';

/** The kind of a route in the admin API. */
export const ROUTE = 'route';
export { ROUTE_KIND } from '../../core/queue-state.js';
/** The registry kind that remembers each tap until it has been closed. */
export const TAP_KIND = 'polymq.route-tap';

export const ROUTE_LABEL_PREFIX = 'route ';

export interface RouteRecord {
  /** Tells it from an earlier route of the same name. It stays when the route is edited. */
  readonly id: string;
  readonly definition: RouteDefinition & { readonly name: string };
  /** It copies the events that its source's logs have stored since this time. A change of its source sets it again. */
  readonly createdAt: number;
  /** Of a route that was renamed: the name under which logs store its position. */
  readonly firstName?: string | undefined;
  /** The user whose access rules apply to it. Absent: none do. */
  readonly owner?: string | undefined;
  /** It was paused through the admin API, and not by the configuration. */
  readonly isPausedByClient?: boolean | undefined;
  /** It comes from the configuration. */
  readonly isDeclared?: boolean | undefined;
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
