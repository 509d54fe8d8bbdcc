import { isDeepStrictEqual } from 'node:util';
import type { BrokerView } from '../../../core/broker-api.ts';
import { channelName, type ChannelName } from '../../../core/channel-name.ts';
import { DEFAULT_LOG_SETTINGS, type LogSettings } from '../../../core/log-types.ts';
import type { QueueSettings } from '../../../core/queue-types.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../../core/queue-types.ts';
import type { Change } from '../../../core/registry/types.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import { isAtLeastOnce, queueSettings, streamSettings } from '../mapping/queue-arguments.ts';
import { AMQP_POINTS } from '../strict-points.ts';
import { decodeString, type FieldTable } from '../wire/field-table.ts';
import type { Sharing } from './sharing.ts';
import { delayQueueChanges, delayQueueOf } from './stream-delays.ts';
import type { Queue, QueueDefinition, QueueType } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/**
 * The settings that arguments and policies control. A channel's other settings are left unchanged.
 */
const QUEUE_DEFAULTS: Partial<QueueSettings> = {
  maxPriority: DEFAULT_QUEUE_SETTINGS.maxPriority,
  maxLength: DEFAULT_QUEUE_SETTINGS.maxLength,
  maxLengthBytes: DEFAULT_QUEUE_SETTINGS.maxLengthBytes,
  overflow: DEFAULT_QUEUE_SETTINGS.overflow,
  messageTtlMs: DEFAULT_QUEUE_SETTINGS.messageTtlMs,
  deadLetter: DEFAULT_QUEUE_SETTINGS.deadLetter,
  groupKey: DEFAULT_QUEUE_SETTINGS.groupKey,
};

function settingsOf(
  vhost: Vhost,
  { name, channel, type, effective }: Pick<Queue, 'name' | 'channel' | 'type' | 'effective'>,
): Partial<QueueSettings> {
  const settings = { ...QUEUE_DEFAULTS, ...queueSettings(effective, { vhost: vhost.name, queue: name }) };
  if (type !== 'quorum' || settings.overflow !== 'reject-dead-letter') return settings;
  const problem = `Quorum queue '${name}' has the overflow mode reject-publish-dlx, for which RabbitMQ uses drop-head.`;
  const dropsHead = vhost.strict?.applies(
    AMQP_POINTS['rabbitmq-quorum-reject-publish-dlx'],
    channel,
    problem,
  );
  return dropsHead === true ? { ...settings, overflow: 'drop-head' } : settings;
}

/** The settings that the version of RabbitMQ decides. */
function versionSettingsOf({ rules }: Vhost, type: 'classic' | 'quorum'): Partial<QueueSettings> {
  return { expiry: rules.expiry[type], ...(type === 'quorum' && { ordering: rules.quorumOrdering }) };
}

function logSettingsOf(vhost: string, name: string, effective: FieldTable): Partial<LogSettings> {
  return { ...DEFAULT_LOG_SETTINGS, ...streamSettings(effective, { vhost, queue: name }) };
}

/**
 * The channel for a new queue: `wanted`, or `wanted:2` and so on when another AMQP queue has it. That happens only to a queue stored under
 * other settings for strict names or the default virtual host. No queue name maps to a channel with a colon.
 */
export function unusedChannel(
  broker: BrokerView,
  vhosts: readonly Vhost[],
  wanted: ChannelName,
): ChannelName {
  const isUsed = (channel: ChannelName): boolean =>
    (broker.queueStats(channel) ?? broker.logStats(channel)) !== undefined &&
    vhosts.some((vhost) => vhost.queueOfChannel(channel) !== undefined);
  let channel = wanted;
  for (let n = 2; isUsed(channel); n++) channel = channelName(`${wanted}:${String(n)}`);
  return channel;
}

/** The changes that create a queue's channel (a log, for a stream) unless it exists. */
export function creationOf(
  broker: BrokerView,
  vhost: Vhost,
  queue: QueueDefinition,
  of: {
    readonly type: QueueType;
    readonly effective: FieldTable;
    readonly sharing: Sharing;
  },
): readonly Change[] {
  const { name, channel } = queue;
  const isSpread = of.sharing.spreads(vhost.name);
  const place = isSpread ? { isSpread } : ({ at: ON_CONTROLLER } as const);
  if (of.type === 'stream') {
    const settings = logSettingsOf(vhost.name, name, of.effective);
    return [
      { do: 'create-log', channel, settings, ifMissing: true, ...place },
      ...delayQueueChanges(broker, channel, isSpread),
    ];
  }
  const settings = {
    ...settingsOf(vhost, { ...of, name, channel }),
    ...versionSettingsOf(vhost, of.type),
    // A shared queue keeps its messages while its partition changes leaders, because its clients stay connected.
    durable: isDurable(queue) || of.sharing.isShared,
    ...(queue.owner !== undefined && { owner: queue.owner }),
  };
  return [
    { do: 'create-queue', channel, settings, ifMissing: true, ...place },
    ...ownerChange(broker, queue),
  ];
}

/** A send through another protocol may have created the channel. The target of an alias belongs to something else. */
function ownerChange(broker: BrokerView, { channel, owner }: QueueDefinition): readonly Change[] {
  const settings = broker.resolve(channel) === channel ? broker.queueStats(channel)?.settings : undefined;
  if (settings === undefined || settings.owner === owner) return [];
  return [{ do: 'update-queue', channel, settings: { owner } as Partial<QueueSettings> }];
}

/** Removes what `creationOf` made. */
export function deletionOf(
  broker: BrokerView,
  { type, channel }: Queue,
  { ifEmpty = false, dropsLeased = false, isCounted = false },
): readonly Change[] {
  // If the name is an operator's alias, the channel belongs to something else, so only the AMQP
  // queue is removed.
  const isOwn = broker.resolve(channel) === channel;
  if (type !== 'stream')
    return isOwn ? [{ do: 'delete-queue', channel, ifEmpty, dropsLeased, isCounted }] : [];
  const delayed: Change = { do: 'delete-queue', channel: delayQueueOf(channel), ifEmpty: ifEmpty && isOwn };
  return isOwn ? [delayed, { do: 'delete-log', channel, ifEmpty }] : [delayed];
}

/** The changes that apply a queue's effective arguments to its channel. */
export function updateOf(broker: BrokerView, vhost: Vhost, queue: Queue): readonly Change[] {
  const { name, channel, type, effective } = queue;
  // If the name is an operator's alias, the channel belongs to something else and keeps its
  // settings.
  if (broker.resolve(channel) !== channel) return [];
  if (type === 'stream')
    return [{ do: 'update-log', channel, settings: logSettingsOf(vhost.name, name, effective) }];
  const settings = settingsOf(vhost, queue);
  return [{ do: 'update-queue', channel, settings }];
}

/**
 * The update for a stored queue whose settings are out of date: an earlier version ignored the at-least-once strategy, or the
 * default delivery limit, the version of RabbitMQ or a strict point has changed since the last start.
 */
export function upgradeOf(broker: BrokerView, vhost: Vhost, queue: Queue): readonly Change[] {
  const { channel, type } = queue;
  const stored = broker.queueStats(channel)?.settings;
  if (type === 'stream' || stored === undefined || broker.resolve(channel) !== channel) return [];
  const wanted = {
    ...versionSettingsOf(vhost, type),
    ...(type === 'quorum' && quorumUpgradeOf(vhost, queue, stored)),
  };
  const changed = Object.entries(wanted).filter(
    ([key, value]) => !isDeepStrictEqual(stored[key as keyof QueueSettings], value),
  );
  return changed.length > 0 ? [{ do: 'update-queue', channel, settings: Object.fromEntries(changed) }] : [];
}

function quorumUpgradeOf(vhost: Vhost, queue: Queue, stored: QueueSettings): Partial<QueueSettings> {
  const { deadLetter, overflow = stored.overflow } = settingsOf(vhost, queue);
  return {
    ...(isOutdated(stored.deadLetter, deadLetter, queue) && { deadLetter }),
    ...(decodeString(queue.effective.get('x-overflow')) === 'reject-publish-dlx' && { overflow }),
  };
}

function isOutdated(
  stored: QueueSettings['deadLetter'],
  wanted: QueueSettings['deadLetter'],
  queue: Queue,
): boolean {
  // A target that is a channel instead of a route was set through another protocol.
  if (stored !== undefined && 'channel' in stored.target) return false;
  const lacksStrategy = stored !== undefined && stored.atLeastOnce !== true && isAtLeastOnce(queue.effective);
  const hasOldLimit =
    !queue.arguments.has('x-delivery-limit') && stored?.maxReceiveCount !== wanted?.maxReceiveCount;
  return lacksStrategy || hasOldLimit;
}

/** Whether a queue survives a restart, and is therefore stored in the registry. */
export function isDurable(queue: QueueDefinition): boolean {
  return queue.durable && queue.exclusiveTo === undefined;
}
