import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEvent } from '../../core/ports/observer.ts';
import { ROUTE_LABEL_PREFIX, routeLabel, type RouteRecord } from '../routes/records.ts';
import type { CopyWaiting } from './waiting.ts';

export interface WaitingRoute {
  readonly record: RouteRecord;
  /** The queue or the logs that it reads. */
  readonly channels: readonly ChannelName[];
  readonly readsLog: boolean;
  /** Why it waits, as a sentence. */
  readonly problem: string;
}

/** Corrects the reasons of the messages that routes read, because a queue or a log does not know why a route takes nothing. */
export function withRouteWaits(
  waiting: readonly CopyWaiting[],
  events: readonly MessageEvent[],
  routes: readonly WaitingRoute[],
  client: Client,
): CopyWaiting[] {
  const sees = (name: string): boolean =>
    client.sees('queue', name as ChannelName) || client.sees('log', name as ChannelName);
  const byChannel = new Map<string, WaitingRoute[]>();
  for (const route of routes) {
    const { from, to } = route.record.definition;
    if (!sees(from) || !sees(to)) continue;
    for (const channel of route.channels.map((one) => client.broker.baseOf(one)))
      byChannel.getOrInsert(channel, []).push(route);
  }
  const { waits, routed } = waitsInLogs(events, byChannel, client);
  const corrected = waiting.flatMap((wait): CopyWaiting[] => {
    const { resource, messageId, code, consumer, queueSlot } = wait;
    // A log that a route reads needs no other reader.
    if (code === 'no-consumer' && consumer === undefined && routed.has(`${resource} ${messageId}`)) return [];
    const route = byChannel.get(resource)?.find(({ readsLog }) => !readsLog);
    if (route === undefined || queueSlot === undefined) return [wait];
    const isOnlyReader =
      code === 'no-consumer' ||
      code === 'not-polled' ||
      ((code === 'in-line' || code === 'in-flight') && consumer === routeLabel(route.record));
    return [isOnlyReader ? { ...waitFor(route, wait), queueSlot } : wait];
  });
  return [...corrected, ...waits];
}

/** `routed` has each `log id` that a route has finished or has yet to take. */
function waitsInLogs(
  events: readonly MessageEvent[],
  byChannel: ReadonlyMap<string, readonly WaitingRoute[]>,
  client: Client,
): { readonly waits: readonly CopyWaiting[]; readonly routed: ReadonlySet<string> } {
  const inLogs = events.filter(({ resourceKind, messageId }) => resourceKind === 'log' && messageId !== '');
  const [routed, finished] = [new Set<string>(), new Set<string>()];
  for (const { resource, messageId, consumer } of inLogs) {
    if (consumer?.startsWith(ROUTE_LABEL_PREFIX) !== true) continue;
    routed.add(`${resource} ${messageId}`);
    finished.add(`${resource} ${messageId} ${consumer}`);
  }
  const waits = inLogs.flatMap((event) => {
    const { resource, messageId, at } = event;
    if (event.event !== 'enqueued' || !client.may({ kind: 'log', access: 'read', channel: resource }))
      return [];
    const behind = (byChannel.get(resource) ?? []).filter(
      ({ readsLog, record }) =>
        readsLog && at >= record.createdAt && !finished.has(`${resource} ${messageId} ${routeLabel(record)}`),
    );
    if (behind.length > 0) routed.add(`${resource} ${messageId}`);
    return behind.map((route) => waitFor(route, event));
  });
  return { waits, routed };
}

function waitFor(
  { record, problem }: WaitingRoute,
  { resource, messageId }: Pick<CopyWaiting, 'resource' | 'messageId'>,
): CopyWaiting {
  const sentence = `the route '${record.definition.name}' waits. ${problem}`;
  return {
    resource,
    messageId,
    code: 'route-waiting',
    sentence,
    consumer: routeLabel(record),
    isStuck: true,
  };
}
