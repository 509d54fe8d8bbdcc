import type { Resource } from '../../connectors/kit/resources/resources.js';
import type { Tap } from '../../connectors/kit/resources/route-ends.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { Change } from '../../core/registry/types.js';
import type { RouteParts } from './parts.js';
import { TAP_KIND, type RouteRecord } from './records.js';
import type { QueueSettings } from '../../core/queue-types.js';
import { BATCH } from './ends.js';
import { newTap, tapsOfRoute, type TapRecord } from '../../connectors/kit/resources/route-records.js';
import { findEnd, type EndName } from './names.js';
import { isEmpty } from '../../core/queue-state.js';

export interface Tapped extends Pick<TapRecord, 'kind' | 'source' | 'endedAt'> {
  readonly queue: Resource;
  /** Its source is gone or no longer the route's, so it is closed once it is empty. */
  readonly isFormer: boolean;
}

/** The copies that can wait for one route. deploy/monitoring alerts at a tenth of this. */
const TAP_MESSAGES_MAX = 10_000_000;

/** A tap's queue is the broker's own, so it has these settings whatever its protocol gives to a queue. */
const SETTINGS = {
  maxLength: TAP_MESSAGES_MAX,
  maxLengthBytes: 0,
  overflow: 'reject',
  messageTtlMs: 0,
  retentionMs: 0,
  deadLetter: undefined,
  expiredLeaseTo: 'origin',
} as const satisfies Partial<QueueSettings>;

/** Undefined also while the kind's connector is not running. */
export function tapOf({ manager }: Pick<RouteParts, 'manager'>, kind: string): Tap | undefined {
  return manager.kinds.includes(kind) ? manager.collection(kind).routeEnd?.tap : undefined;
}

/**
 * Opens a tap on `source`, if that needs one, and closes the route's other taps once they are empty. Returns the one to read, which is
 * the oldest.
 */
export async function followTaps(
  parts: RouteParts,
  route: RouteRecord,
  source: Resource | undefined,
): Promise<Tapped | undefined> {
  const all = tapsOfRoute(parts.broker, route.id);
  const current = source && (await openTap(parts, route, source, all.at(-1)));
  const open: TapRecord[] = [];
  for (const old of all.filter(({ name }) => name !== current?.name)) {
    if (old.queue !== undefined && (await holdsMessages(parts, old.queue, old.endedAt))) open.push(old);
    else await closeTap(parts, old);
  }
  for (const tap of [...open, current]) if (tap?.queue !== undefined) await applySettings(parts, tap.queue);
  const [oldest = current] = open;
  const queue = oldest?.queue && parts.manager.find(oldest.queue);
  return oldest && queue && { ...oldest, queue, isFormer: oldest !== current };
}

/** The changes that end a route's taps, because it gets another source. */
export function endTaps({ broker, clock }: RouteParts, route: string): readonly Change[] {
  return tapsOfRoute(broker, route).map((value) => ({
    do: 'put',
    kind: TAP_KIND,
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

/** Closes the taps of a route that no longer exists, with the messages that they hold. */
export async function closeTaps(parts: RouteParts, route: string): Promise<void> {
  for (const tap of tapsOfRoute(parts.broker, route)) await closeTap(parts, tap);
}

/** The channels and ids of the resources that make up a route's taps. */
export function tapNames(parts: RouteParts, route: string): readonly string[] {
  return tapsOfRoute(parts.broker, route)
    .flatMap((tap) => [tap.queue, tapOf(parts, tap.kind)?.joinIdOf?.(tap)])
    .filter((name) => name !== undefined);
}

/** Undefined unless the source is a built-in one that has not been stored. */
export function storeBuiltIn(parts: RouteParts, source: EndName): Promise<void> | undefined {
  if (findEnd(parts, source) !== undefined) return undefined;
  for (const kind of source.kind === undefined ? parts.manager.kinds : [source.kind]) {
    const storing = tapOf(parts, kind)?.storeBuiltIn?.(source.channel);
    if (storing !== undefined) return storing;
  }
  return undefined;
}

async function openTap(
  parts: RouteParts,
  route: RouteRecord,
  { kind, id: source }: Resource,
  last: TapRecord | undefined,
): Promise<TapRecord | undefined> {
  const tap = tapOf(parts, kind);
  if (tap === undefined) return undefined;
  const { owner } = route;
  const isCurrent =
    last?.kind === kind &&
    (last.source === source || tap.isMovable === true) &&
    (last.queue === undefined || tap.isOpen(last));
  if (isCurrent && last.queue !== undefined && last.owner === owner && last.endedAt === undefined)
    return last;
  const put = (value: TapRecord): Promise<unknown> =>
    parts.broker.change([{ do: 'put', kind: TAP_KIND, key: value.name, value }]);
  const record = isCurrent
    ? { ...last, source, owner, endedAt: undefined }
    : newTap(parts, route, { kind, id: source });
  // Changes are applied in call order, so the record is stored first without delaying the tap.
  const [, queue] = await Promise.all([isCurrent ? undefined : put(record), tap.open(record)]);
  await put({ ...record, queue });
  return { ...record, queue };
}

/** Whether the queue has messages that arrived by `endedAt`. In doubt it does. */
async function holdsMessages(
  { broker }: RouteParts,
  queue: ChannelName,
  endedAt: number | undefined,
): Promise<boolean> {
  await broker.refresh([queue]);
  const stats = broker.queueStats(queue);
  if (stats === undefined || isEmpty(stats)) return false;
  if (endedAt === undefined || stats.delayed + stats.inFlight > 0 || stats.ready > BATCH.messagesMax)
    return true;
  const ready = await broker.peek(queue, stats.ready, { maxBytes: BATCH.bytesMax });
  return ready.length < stats.ready || ready.some(({ enqueuedAt }) => enqueuedAt <= endedAt);
}

/** The record stays while the connector is disabled, so that the tap is closed when it runs again. */
async function closeTap(parts: RouteParts, record: TapRecord): Promise<void> {
  const tap = tapOf(parts, record.kind);
  if (tap === undefined) return;
  await tap.close(record);
  await parts.broker.change([{ do: 'remove', kind: TAP_KIND, key: record.name }]);
}
