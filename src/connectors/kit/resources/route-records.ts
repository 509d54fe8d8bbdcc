// What every node knows of routes and their internal subscriptions, from the registry alone.
import type { IdSource } from '../../../base/ids.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import { INTERNAL_SUBSCRIPTION_PREFIX, type ChannelName } from '../../../core/channel-name.ts';
import type { RegistryIndex } from '../../../core/registry/types.ts';
import type { InternalSubscriptionKey } from './route-endpoints.ts';

/** The registry kind that remembers each internal subscription until it has been closed. */
export const INTERNAL_SUBSCRIPTION_KIND = 'polymq.route-tap';

/** What the name of an end meant when a resource first had it. */
export interface ResolvedEndpoint {
  readonly kind: string;
  readonly isQueue?: boolean | undefined;
  /** Of a target: it is a new topic, whose first subscriber the backlog waits for. */
  readonly awaitsSubscriber?: boolean | undefined;
  /** If the name was an alias: its channel. An alias that is pointed elsewhere is resolved again. */
  readonly via?: ChannelName | undefined;
}

export interface StoredRoute {
  /** Tells it from an earlier route of the same name. It stays when the route is edited. */
  readonly id: string;
  readonly definition: { readonly from: string; readonly fromKind?: string | undefined };
  /** The user whose access rules apply to it. Absent: none do. */
  readonly owner?: string | undefined;
  /** It is outside the definition, where an earlier release would take it for an edit. */
  readonly resolved?: Partial<Record<'source' | 'target', ResolvedEndpoint | undefined>> | undefined;
}

export interface InternalSubscriptionRecord extends InternalSubscriptionKey {
  /** The id of its route. */
  readonly route: string;
  /** The kind of its source. */
  readonly kind: string;
  /** Absent until it has been opened. */
  readonly queue?: ChannelName | undefined;
  /** Rises with each internal subscription of the route. A source that is created again gets a new internal subscription, while the old one may still hold messages. */
  readonly generation: number;
  /** When its route got another source. Only the messages that it had by then are delivered. */
  readonly endedAt?: number | undefined;
}

const BY_ROUTE: RegistryIndex = {
  kind: INTERNAL_SUBSCRIPTION_KIND,
  groupOf: ({ value }) => (value as InternalSubscriptionRecord).route,
};

/** Oldest first. */
export function internalSubscriptionsOfRoute(
  { registry }: BrokerView,
  route: string,
): readonly InternalSubscriptionRecord[] {
  const internalSubscriptions = Array.from(
    registry.scanGroup<InternalSubscriptionRecord>(BY_ROUTE, route),
    ({ value }) => value,
  );
  return internalSubscriptions.sort((a, b) => a.generation - b.generation);
}

export function resolvedKind(
  broker: BrokerView,
  name: string,
  end: ResolvedEndpoint | undefined,
): string | undefined {
  return end?.via === undefined || end.via === broker.resolve(name as ChannelName) ? end?.kind : undefined;
}

/** Undefined until the source has existed. An internal subscription shows the kind before the route has stored it. */
export function sourceKindOf(
  broker: BrokerView,
  { id, definition, resolved }: StoredRoute,
): string | undefined {
  if (definition.fromKind !== undefined) return definition.fromKind;
  if (resolved?.source !== undefined) return resolvedKind(broker, definition.from, resolved.source);
  return internalSubscriptionsOfRoute(broker, id).findLast(({ endedAt }) => endedAt === undefined)?.kind;
}

/** Nobody can guess its name, so nobody can create the queue beforehand. */
export function newInternalSubscription(
  { broker, ids }: { readonly broker: BrokerView; readonly ids: IdSource },
  { id: route, owner }: StoredRoute,
  { kind, id: source }: { readonly kind: string; readonly id: string },
): InternalSubscriptionRecord {
  const name = INTERNAL_SUBSCRIPTION_PREFIX + ids.uuid().replaceAll('-', '').slice(-16);
  const generation = (internalSubscriptionsOfRoute(broker, route).at(-1)?.generation ?? 0) + 1;
  return { route, kind, source, owner, name, generation };
}
