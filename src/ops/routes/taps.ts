import type { Resource } from '../../connectors/kit/resources/resources.js';
import type { Tap, TapKey } from '../../connectors/kit/resources/route-ends.js';
import { TAP_PREFIX, type ChannelName } from '../../core/channel-name.js';
import type { Change, RegistryIndex } from '../../core/registry/types.js';
import type { RouteParts } from './parts.js';
import { TAP_KIND, type RouteRecord } from './records.js';
import type { QueueSettings } from '../../core/queue-types.js';
import { BATCH } from './ends.js';

interface TapRecord extends TapKey {
  /** The id of its route. */
  readonly route: string;
  /** The kind of its source. */
  readonly kind: string;
  /** Absent until it has been opened. */
  readonly queue?: ChannelName | undefined;
  /** Rises with each tap of the route. A source that is created again gets a new tap, while the old one may still hold messages. */
  readonly generation: number;
  /** When its route got another source. Only the messages that it had by then are delivered. */
  readonly endedAt?: number | undefined;
}

export interface Tapped extends Pick<TapRecord, 'kind' | 'source' | 'endedAt'> {
  readonly queue: Resource;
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

const BY_ROUTE: RegistryIndex = { kind: TAP_KIND, groupOf: ({ value }) => (value as TapRecord).route };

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
  const all = Array.from(
    parts.broker.registry.scanGroup<TapRecord>(BY_ROUTE, route.id),
    ({ value }) => value,
  );
  all.sort((a, b) => a.generation - b.generation);
  const current = source && (await openTap(parts, route, source, all.at(-1)));
  const open: TapRecord[] = [];
  for (const old of all.filter(({ name }) => name !== current?.name)) {
    if (old.queue !== undefined && (await holdsMessages(parts, old.queue, old.endedAt))) open.push(old);
    else await closeTap(parts, old);
  }
  for (const tap of [...open, current]) if (tap?.queue !== undefined) await applySettings(parts, tap.queue);
  const [oldest = current] = open;
  const queue = oldest?.queue && parts.manager.find(oldest.queue);
  return oldest && queue && { ...oldest, queue };
}

/** The changes that end a route's taps, because it gets another source. */
export function endTaps({ broker, clock }: RouteParts, route: string): readonly Change[] {
  return Array.from(broker.registry.scanGroup<TapRecord>(BY_ROUTE, route), ({ key, value }) => ({
    do: 'put',
    kind: TAP_KIND,
    key,
    value: { ...value, endedAt: value.endedAt ?? clock.now() },
  }));
}

async function applySettings({ broker }: RouteParts, channel: ChannelName): Promise<void> {
  const current = broker.queueStats(channel)?.settings;
  if (current === undefined) return;
  if (Object.entries(SETTINGS).some(([name, value]) => current[name as keyof QueueSettings] !== value))
    await broker.change([{ do: 'update-queue', channel, settings: SETTINGS }]);
}

/** Closes the taps of routes that no longer exist, with the messages that they hold. */
export async function closeOrphanedTaps(
  parts: RouteParts,
  isInUse: (routeId: string) => boolean,
): Promise<void> {
  for (const { value } of parts.broker.registry.list<TapRecord>(TAP_KIND))
    if (!isInUse(value.route)) await closeTap(parts, value);
}

async function openTap(
  parts: RouteParts,
  { id: route, owner }: RouteRecord,
  { kind, id: source }: Resource,
  last: TapRecord | undefined,
): Promise<TapRecord | undefined> {
  const tap = tapOf(parts, kind);
  if (tap === undefined) return undefined;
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
    : { route, kind, source, owner, name: newName(parts), generation: (last?.generation ?? 0) + 1 };
  // Changes are applied in call order, so the record is stored first without delaying the tap.
  const [, queue] = await Promise.all([isCurrent ? undefined : put(record), tap.open(record)]);
  await put({ ...record, queue });
  return { ...record, queue };
}

/** Nobody can guess it, so nobody can create the queue beforehand. */
function newName({ ids }: RouteParts): string {
  return TAP_PREFIX + ids.uuid().replaceAll('-', '').slice(-16);
}

/** Whether the queue has messages that arrived by `endedAt`. In doubt it does. */
async function holdsMessages(
  { broker }: RouteParts,
  queue: ChannelName,
  endedAt: number | undefined,
): Promise<boolean> {
  await broker.refresh([queue]);
  const stats = broker.queueStats(queue);
  if (stats === undefined || stats.ready + stats.delayed + stats.inFlight === 0) return false;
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
