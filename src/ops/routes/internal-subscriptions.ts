import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { InternalSubscription } from '../../connectors/kit/resources/route-endpoints.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Change } from '../../core/registry/types.ts';
import type { RouteParts } from './parts.ts';
import { INTERNAL_SUBSCRIPTION_KIND, type RouteRecord } from './records.ts';
import type { QueueSettings } from '../../core/queue-types.ts';
import { MOVE_BATCH } from '../../connectors/kit/delivery/move-loop.ts';
import {
  newInternalSubscription,
  internalSubscriptionsOfRoute,
  type InternalSubscriptionRecord,
} from '../../connectors/kit/resources/route-records.ts';
import { findEndpoint, type EndpointName } from './names.ts';
import { isEmpty } from '../../core/queue-state.ts';

export interface Subscribed extends Pick<InternalSubscriptionRecord, 'kind' | 'source' | 'endedAt'> {
  readonly queue: Resource;
  /** Its source is gone or no longer the route's, so it is closed once it is empty. */
  readonly isFormer: boolean;
}

/** The copies that can wait for one route. deploy/monitoring alerts at a tenth of this. */
const INTERNAL_SUBSCRIPTION_MESSAGES_MAX = 10_000_000;

/** An internal subscription's queue is the broker's own, so it has these settings whatever its protocol gives to a queue. */
const SETTINGS = {
  maxLength: INTERNAL_SUBSCRIPTION_MESSAGES_MAX,
  maxLengthBytes: 0,
  overflow: 'reject',
  messageTtlMs: 0,
  retentionMs: 0,
  deadLetter: undefined,
  expiredLeaseTo: 'origin',
} as const satisfies Partial<QueueSettings>;

/** Undefined also while the kind's connector is not running. */
export function internalSubscriptionOf(
  { manager }: Pick<RouteParts, 'manager'>,
  kind: string,
): InternalSubscription | undefined {
  return manager.kinds.includes(kind)
    ? manager.collection(kind).routeEndpoint?.internalSubscription
    : undefined;
}

/**
 * Opens an internal subscription on `source`, if that needs one, and closes the route's other internal subscriptions once they are empty. Returns the one to read, which is
 * the oldest.
 */
export async function followInternalSubscriptions(
  parts: RouteParts,
  route: RouteRecord,
  source: Resource | undefined,
): Promise<Subscribed | undefined> {
  const all = internalSubscriptionsOfRoute(parts.broker, route.id);
  const current = source && (await openInternalSubscription(parts, route, source, all.at(-1)));
  const open: InternalSubscriptionRecord[] = [];
  for (const old of all.filter(({ name }) => name !== current?.name)) {
    if (old.queue !== undefined && (await holdsMessages(parts, old.queue, old.endedAt))) open.push(old);
    else await closeInternalSubscription(parts, old);
  }
  for (const internalSubscription of [...open, current])
    if (internalSubscription?.queue !== undefined) await applySettings(parts, internalSubscription.queue);
  const [oldest = current] = open;
  const queue = oldest?.queue && parts.manager.find(oldest.queue);
  return oldest && queue && { ...oldest, queue, isFormer: oldest !== current };
}

/** The changes that end a route's internal subscriptions, because it gets another source. */
export function endInternalSubscriptions({ broker, clock }: RouteParts, route: string): readonly Change[] {
  return internalSubscriptionsOfRoute(broker, route).map((value) => ({
    do: 'put',
    kind: INTERNAL_SUBSCRIPTION_KIND,
    key: value.name,
    value: { ...value, endedAt: value.endedAt ?? clock.now() },
  }));
}

async function applySettings({ broker }: RouteParts, channel: ChannelName): Promise<void> {
  const current = broker.queueStats(channel)?.settings;
  if (current === undefined) return;
  if (Object.entries(SETTINGS).some(([name, value]) => current[name as keyof QueueSettings] !== value))
    await broker.change([{ do: 'update-queue', channel, settings: SETTINGS }]);
}

/** Closes the internal subscriptions of a route that no longer exists, with the messages that they hold. */
export async function closeInternalSubscriptions(parts: RouteParts, route: string): Promise<void> {
  for (const internalSubscription of internalSubscriptionsOfRoute(parts.broker, route))
    await closeInternalSubscription(parts, internalSubscription);
}

/** The channels and ids of the resources that make up a route's internal subscriptions. */
export function internalSubscriptionNames(parts: RouteParts, route: string): readonly string[] {
  return internalSubscriptionsOfRoute(parts.broker, route)
    .flatMap((internalSubscription) => [
      internalSubscription.queue,
      internalSubscriptionOf(parts, internalSubscription.kind)?.joinIdOf?.(internalSubscription),
    ])
    .filter((name) => name !== undefined);
}

/** Undefined unless the source is a built-in one that has not been stored. */
export function storeBuiltIn(parts: RouteParts, source: EndpointName): Promise<void> | undefined {
  if (findEndpoint(parts, source) !== undefined) return undefined;
  for (const kind of source.kind === undefined ? parts.manager.kinds : [source.kind]) {
    const storing = internalSubscriptionOf(parts, kind)?.storeBuiltIn?.(source.channel);
    if (storing !== undefined) return storing;
  }
  return undefined;
}

async function openInternalSubscription(
  parts: RouteParts,
  route: RouteRecord,
  { kind, id: source }: Resource,
  last: InternalSubscriptionRecord | undefined,
): Promise<InternalSubscriptionRecord | undefined> {
  const internalSubscription = internalSubscriptionOf(parts, kind);
  if (internalSubscription === undefined) return undefined;
  const { owner } = route;
  const isCurrent =
    last?.kind === kind &&
    (last.source === source || internalSubscription.isMovable === true) &&
    (last.queue === undefined || internalSubscription.isOpen(last));
  if (isCurrent && last.queue !== undefined && last.owner === owner && last.endedAt === undefined)
    return last;
  const put = (value: InternalSubscriptionRecord): Promise<unknown> =>
    parts.broker.change([{ do: 'put', kind: INTERNAL_SUBSCRIPTION_KIND, key: value.name, value }]);
  const record = isCurrent
    ? { ...last, source, owner, endedAt: undefined }
    : newInternalSubscription(parts, route, { kind, id: source });
  // Changes are applied in call order, so the record is stored first without delaying the internal subscription.
  const [, queue] = await Promise.all([
    isCurrent ? undefined : put(record),
    internalSubscription.open(record),
  ]);
  await put({ ...record, queue });
  return { ...record, queue };
}

/** Whether the queue has messages that arrived by `endedAt`. In doubt it does. */
async function holdsMessages(
  { broker, placement }: RouteParts,
  queue: ChannelName,
  endedAt: number | undefined,
): Promise<boolean> {
  if ((await placement.holds?.hasMessagesOnTheirWay([queue]).catch(() => true)) === true) return true;
  await broker.refresh([queue]);
  const stats = broker.queueStats(queue);
  if (stats === undefined || isEmpty(stats)) return false;
  if (endedAt === undefined || stats.delayed + stats.inFlight > 0 || stats.ready > MOVE_BATCH.messagesMax)
    return true;
  const ready = await broker.peek(queue, stats.ready, { maxBytes: MOVE_BATCH.bytesMax });
  return ready.length < stats.ready || ready.some(({ enqueuedAt }) => enqueuedAt <= endedAt);
}

/** The record stays while the connector is disabled, so that the internal subscription is closed when it runs again. */
async function closeInternalSubscription(
  parts: RouteParts,
  record: InternalSubscriptionRecord,
): Promise<void> {
  const internalSubscription = internalSubscriptionOf(parts, record.kind);
  if (internalSubscription === undefined) return;
  await internalSubscription.close(record);
  await parts.broker.change([{ do: 'remove', kind: INTERNAL_SUBSCRIPTION_KIND, key: record.name }]);
}
