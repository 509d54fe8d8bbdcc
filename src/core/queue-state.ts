// Whether a queue is empty, when it was last used and whether it has room. Callers ask here instead of adding up counts, which misses
// states and other protocols. In a cluster, refresh the queue's stats first. See docs/adr/0076.
import type { BrokerView } from './broker-api.ts';
import { isInternalSubscriptionName, type ChannelName } from './channel-name.ts';
import type { QueueLoad, QueueStats } from './queue-stats-types.ts';
import { isEmpty, isLimited } from './queue/state/bounds.ts';
import { Room } from './queue/limits/room.ts';
import type { RegistryIndex } from './registry/types.ts';

export { isEmpty, waitingIn } from './queue/state/bounds.ts';

/** Whether a queue meets the `ifEmpty` of this deletion, apart from the messages that are on their way to it. */
export function isEmptyFor(
  stats: QueueStats | undefined,
  { dropsLeased }: { readonly dropsLeased?: boolean | undefined },
): boolean {
  return stats !== undefined && dropsLeased === true ? stats.ready + stats.delayed === 0 : isEmpty(stats);
}

/** The registry kind of routes, whose keys are their names. */
export const ROUTE_KIND = 'polymq.route';

/** What the core reads of a stored route. */
interface RouteSource {
  readonly definition: { readonly from: string };
  readonly resolved?:
    | { readonly source?: { readonly isQueue?: boolean | undefined } | undefined }
    | undefined;
}

export const BY_SOURCE: RegistryIndex = {
  kind: ROUTE_KIND,
  groupOf: ({ value }) => (value as RouteSource).definition.from,
};

/** The routes whose `from` is this channel or one of its aliases, whatever kind they mean. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- as with the registry, the caller knows the stored type
export function routesFrom<Route extends RouteSource>(
  broker: BrokerView,
  channel: ChannelName,
): readonly Route[] {
  const names = new Set([channel, ...broker.aliases(channel).map(({ alias }) => alias)]);
  return [...names].flatMap((name) =>
    Array.from(broker.registry.scanGroup<Route>(BY_SOURCE, name), ({ value }) => value),
  );
}

/** Whether a queue has a consumer, a waiting receive, or a route that moves its messages, even one that is paused or waits. */
export function isInUse(broker: BrokerView, queue: ChannelName): boolean {
  const stats = broker.queueStats(queue);
  return stats !== undefined && (stats.consumers + stats.waiters > 0 || hasRoute(broker, queue));
}

/** Whether a route moves the queue's messages, under any of its names. */
export function hasRoute(broker: BrokerView, queue: ChannelName): boolean {
  const stats = broker.queueStats(queue);
  if (stats === undefined) return false;
  if (isInternalSubscriptionName(stats.channel)) return true;
  // A source of another kind only shares the queue's name.
  return routesFrom(broker, stats.channel).some(({ resolved }) => resolved?.source?.isQueue !== false);
}

/** Whether an operator has paused a queue or a log. Such a one is not deleted for being unused, because its consumers may be stopped on purpose. */
export function isPaused(broker: BrokerView, channel: ChannelName): boolean {
  return (broker.queueStats(channel) ?? broker.logStats(channel))?.settings.pausedAt !== undefined;
}

/**
 * Unix ms when a receiver last used a queue: `now` while the queue is in use or paused, and 0 if no receiver has used it since its
 * leader started. A send does not count as use.
 */
export function lastUsedAt(broker: BrokerView, queue: ChannelName, now: number): number {
  if (isInUse(broker, queue) || isPaused(broker, queue)) return now;
  return broker.queueStats(queue, true)?.activity?.lastUsedAt ?? 0;
}

export function hasLengthLimit(broker: BrokerView, queue: ChannelName): boolean {
  const settings = broker.queueStats(queue)?.settings;
  return settings !== undefined && isLimited(settings);
}

/** An upper bound on the messages of a queue that has a length limit. */
export function contentOf({ ready, delayed, inFlight, load, bodyBytes, bytes }: QueueStats): QueueLoad {
  return { messages: (load?.messages ?? ready) + delayed + inFlight, bytes: bodyBytes ?? bytes };
}

/** What a queue can take without refusing a message or dropping one, now or after a requeue. Undefined: it has no limit. */
export function roomIn(broker: BrokerView, queue: ChannelName): Room | undefined {
  const stats = broker.queueStats(broker.baseOf(queue));
  if (stats === undefined || !isLimited(stats.settings)) return undefined;
  return new Room(stats.settings, stats.load ?? contentOf(stats));
}
