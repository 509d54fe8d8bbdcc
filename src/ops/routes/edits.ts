// What a stored route keeps when it gets a new definition.
import type { Change } from '../../core/registry/types.js';
import type { RouteDefinition } from './definition.js';
import { findEndpoint, isReadDirectly, sourceName } from './names.js';
import type { RouteParts } from './parts.js';
import { startTimeOf, type RouteRecord } from './records.js';
import { endInternalSubscriptions } from './internal-subscriptions.js';

/** Naming the kind that the source has already, as an export does, changes nothing. */
export function keepsSource(
  parts: RouteParts,
  before: RouteRecord,
  { from, fromKind }: RouteDefinition,
): boolean {
  const old = before.definition;
  return old.from === from && [old.fromKind, sourceName(parts, before).kind].includes(fromKind);
}

export function keptBy(
  parts: RouteParts,
  before: RouteRecord,
  definition: RouteDefinition,
): Pick<RouteRecord, 'resolved' | 'passedStart'> {
  const { to, toKind, start = 'new' } = before.definition;
  const isSameSource = keepsSource(parts, before, definition);
  const source = isSameSource ? before.resolved?.source : undefined;
  const kept = to === definition.to && toKind === definition.toKind ? before.resolved?.target : undefined;
  const isResumed = before.definition.paused === true && definition.paused !== true;
  const target = kept && isResumed ? { ...kept, awaitsSubscriber: false } : kept;
  const isPassed = start !== (definition.start ?? 'new') && startTimeOf(start) <= parts.clock.now();
  const passedStart = before.passedStart ?? (isPassed ? start : undefined);
  return { resolved: (source ?? target) && { source, target }, ...(isSameSource && { passedStart }) };
}

/** The changes for a route that gets another source. */
export function leaveSource(parts: RouteParts, before: RouteRecord, name: string): readonly Change[] {
  const old = findEndpoint(parts, sourceName(parts, before));
  if (old !== undefined && isReadDirectly(parts, old))
    parts.log.warn('A route has a new source. What it had not read stays in the former one', {
      route: name,
      formerSource: old.channel,
    });
  return endInternalSubscriptions(parts, before.id);
}
