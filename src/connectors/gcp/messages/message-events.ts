import { percentDecode } from '../../../base/percent.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { StoredMessage } from '../../../core/message.ts';
import {
  PLAIN_VIEW,
  type EventDetails,
  type MessageContent,
  type PropertyTexts,
  type ProtocolView,
  type ContentDetails,
} from '../../../core/ports/observer.ts';
import type { Delivery, SettleReport } from '../../../core/queue-types.ts';
import type { HandedMessage } from '../extensions.ts';
import { GCP_PROTOCOL, MESSAGE_ID_TAG, messageFields } from './message-mapping.ts';
import type { GcpServices } from '../services.ts';
import { decodeMessageFields } from '../wire/message-fields.ts';
import type { PublishedMessage } from '../wire/publish.ts';

const DETAILS: ContentDetails = {
  propertyAliases: { orderingKey: 'groupId' },
  untracedProperties: ['deliveryAttempt'],
};

/** How topics and subscriptions appear in message events. */
export const GCP_VIEW: ProtocolView = {
  ...PLAIN_VIEW,
  idOf,
  contentOf: (stored) => ({ ...contentOf({ data: stored.body, fields: messageFields(stored, 0) }), stored }),
  unsearchedProperties: ['publishTime'],
  hasTopics: true,
  groupIdOf: (encoded) => percentDecode(encoded) ?? encoded,
  leaseTerm: 'ack deadline',
  deliveryLimitTerm: 'maxDeliveryAttempts',
  groupTerm: 'ordering key',
  prefetchTerm: 'flow control limit',
};

/** How message events report a message that a subscription's transform dropped or failed on. */
export const TRANSFORM_REPORTS: Readonly<Record<'drop' | 'refuse', SettleReport>> = {
  drop: { event: 'dropped', dropReason: 'transformed', reason: "the subscription's transform dropped it" },
  refuse: { reason: "the subscription's transform failed" },
};

function idOf(message: StoredMessage): string {
  const { origin } = message;
  return origin?.protocol === GCP_PROTOCOL
    ? decodeMessageFields(origin.bytes).messageId
    : (message.tags.get(MESSAGE_ID_TAG) ?? message.id);
}

function contentOf({ data, fields }: HandedMessage): MessageContent {
  const { attributes, orderingKey, publishTime } = decodeMessageFields(fields);
  const readProperties = (): PropertyTexts => ({
    groupId: orderingKey || undefined,
    publishTime: publishTime === 0 ? undefined : new Date(publishTime).toISOString(),
  });
  return { body: data, attributes, readProperties, details: DETAILS };
}

/** Reports a delivery that the connector made as an intermediary: a push, or the result of a transform. */
export function reportHanded(
  { events, clock, broker }: GcpServices,
  delivery: Delivery,
  handed: HandedMessage | undefined,
  details: EventDetails,
): void {
  const place = events.isObserved ? events.placeNamed(broker.baseOf(delivery.channel)) : undefined;
  if (place === undefined) return;
  const { resource, view } = place;
  events.report({
    event: 'delivered',
    at: clock.now(),
    resource,
    messageId: view.idOf(delivery.message),
    attempt: delivery.receiveCount,
    content: () => (handed === undefined ? view.contentOf(delivery.message) : contentOf(handed)),
    ...details,
  });
}

/** Reports a message that got an id and was then dropped by its topic's transform. */
export function reportDroppedByTopic(
  { events, clock, client }: GcpServices,
  resource: ChannelName,
  messageId: string,
  message: PublishedMessage,
): void {
  const content = (): MessageContent => publishedContent(message);
  const shared = { at: clock.now(), resource, resourceKind: 'log', messageId } as const;
  if (events.isObserved) events.report({ ...shared, event: 'published', client: client.clientId, content });
  events.drop('transformed', () => ({ ...shared, reason: "the topic's transform dropped it" }));
}

export function publishedContent({ data, attributes, orderingKey }: PublishedMessage): MessageContent {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();
  return {
    body: data,
    attributes: new Map(attributes.map(({ key, value }) => [text(key), text(value)])),
    details: DETAILS,
    readProperties: () => ({ groupId: text(orderingKey) || undefined }),
  };
}
