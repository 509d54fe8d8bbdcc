import { hash } from 'node:crypto';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { OutgoingMessage, StoredMessage } from '../../../core/message.ts';
import type { QueueSettings } from '../../../core/queue-types.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { Change } from '../../../core/registry/types.ts';
import { SEPARATOR } from '../event-model/events/names.ts';
import { DELIVERY_QUEUE_KIND } from '../event-model/events/records.ts';
import type { HandOver, Pending } from '../event-model/target.ts';

/** The target is stored as the message's origin, which no client can set. */
const ORIGIN_PROTOCOL = 'aws-target';
const ONCE_WINDOW_MS = 60 * 60 * 1000;

/** Each target is a message group of a fair queue, so that the backlog of a slow target is served last. */
const SETTINGS: Partial<QueueSettings> = {
  isInternal: true,
  expiredLeaseTo: 'origin',
  dedupWindowMs: ONCE_WINDOW_MS,
  subChannelMarks: [`${SEPARATOR}to${SEPARATOR}`],
  subChannels: 'fair',
};

/** The changes that create a queue of pending deliveries. They fail if a native channel has the name. */
export function deliveryQueueCreation(broker: Broker, channel: ChannelName): readonly Change[] {
  const ifMissing = broker.registry.get(DELIVERY_QUEUE_KIND, channel) !== undefined;
  const creation: Change = { do: 'create-queue', channel, settings: SETTINGS, ifMissing };
  return ifMissing
    ? [creation]
    : [{ do: 'put', kind: DELIVERY_QUEUE_KIND, key: channel, value: {}, expected: 0 }, creation];
}

/** The changes that delete a queue of pending deliveries, with those deliveries. */
export function deliveryQueueRemoval(broker: Broker, channel: ChannelName): readonly Change[] {
  if (broker.registry.get(DELIVERY_QUEUE_KIND, channel) === undefined) return [];
  return [
    { do: 'remove', kind: DELIVERY_QUEUE_KIND, key: channel },
    { do: 'delete-queue', channel },
  ];
}

export function hasDeliveryQueue(broker: Broker, channel: ChannelName): boolean {
  return (
    broker.registry.get(DELIVERY_QUEUE_KIND, channel) !== undefined &&
    broker.queueStats(channel) !== undefined
  );
}

export async function ensureDeliveryQueue(broker: Broker, channel: ChannelName): Promise<void> {
  await retryOnConflict(broker, () => broker.change(deliveryQueueCreation(broker, channel)));
}

/** The message group in which a queue's deliveries to one target wait. */
export function groupOfTarget(queue: string, arn: string): ChannelName {
  return `${queue}${SEPARATOR}to${SEPARATOR}${hash('md5', arn, 'hex').slice(0, 12)}` as ChannelName;
}

export function pendingMessage({ queue, id, payload, once, ...pending }: HandOver): OutgoingMessage {
  return {
    channel: groupOfTarget(queue, pending.target.Arn),
    id,
    body: Buffer.from(payload),
    dedupId: once,
    origin: { protocol: ORIGIN_PROTOCOL, bytes: Buffer.from(JSON.stringify(pending)) },
  };
}

/** Undefined for a message that a client of another protocol has sent to the queue. */
export function pendingOf({ origin }: StoredMessage): Pending | undefined {
  if (origin?.protocol !== ORIGIN_PROTOCOL) return undefined;
  return JSON.parse(Buffer.from(origin.bytes).toString('utf8')) as Pending;
}
