// Where a route runs in a cluster. See docs/adr/0085-work-runs-at-its-source.md.
import type { ChannelName } from '../../core/channel-name.ts';
import { hasLengthLimit } from '../../core/queue-state.ts';
import { findEndpoint, sourceName, targetName } from './names.ts';
import type { RouteParts } from './parts.ts';
import type { RouteRecord, RoutePlace } from './records.ts';
import { ON_CONTROLLER, type RoutingTarget } from '../../core/ports/placement.ts';

interface Source {
  readonly channels: readonly ChannelName[];
  readonly readsLog: boolean;
}

/** Undefined if it runs on the controller's leader, and this node does not serve as that. */
export function placeOf(
  { placement, leads }: RouteParts,
  { resolved }: RouteRecord,
): RoutingTarget | undefined {
  const place = (placement.isPartitioned ? resolved?.site : undefined) ?? ON_CONTROLLER;
  return place === ON_CONTROLLER && !leads ? undefined : place;
}

/** Undefined: on the controller's leader. */
export function choosePlace(parts: RouteParts, record: RouteRecord, source: Source): RoutePlace | undefined {
  if (!parts.placement.isPartitioned || record.definition.paused === true) return undefined;
  const to = targetName(parts, record);
  // An end that has never existed may turn out to be one that only the controller knows.
  if ([sourceName(parts, record), to].some(({ kind }) => kind === undefined || parts.needsController(kind)))
    return undefined;
  const [first] = source.channels;
  if (first === undefined) return record.resolved?.site;
  const target = findEndpoint(parts, to);
  // The routes to a queue can share its room only if they run on one node.
  if (target?.role === 'queue' && hasLengthLimit(parts.broker, target.channel))
    return { queue: target.channel };
  return source.readsLog ? { log: first } : { queue: first };
}
