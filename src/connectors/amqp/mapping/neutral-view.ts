import { NO_TAGS, type NeutralView, type Tags } from '../../../core/message.ts';
import { attributeTags, type PortableMessage } from '../../kit/portable/message.ts';
import { type Properties, readableProperties } from '../wire/properties.ts';
import { headersToMetadata } from './json-headers.ts';
import { decodeRoute, splitOrigin } from './message-origin.ts';

const MESSAGE_ID_TAG = 'amqp.message-id';

/** The tags that carry an AMQP message's text and integer properties. */
export const PROPERTY_TAGS: readonly (readonly [
  tag: string,
  property: Exclude<keyof Properties, 'headers'>,
])[] = [
  ['amqp.content-type', 'contentType'],
  ['amqp.content-encoding', 'contentEncoding'],
  ['amqp.delivery-mode', 'deliveryMode'],
  ['amqp.priority', 'priority'],
  ['amqp.correlation-id', 'correlationId'],
  ['amqp.reply-to', 'replyTo'],
  ['amqp.expiration', 'expiration'],
  [MESSAGE_ID_TAG, 'messageId'],
  ['amqp.timestamp', 'timestamp'],
  ['amqp.type', 'type'],
  ['amqp.user-id', 'userId'],
  ['amqp.app-id', 'appId'],
];

export const EXCHANGE_TAG = 'amqp.exchange';
export const ROUTING_KEY_TAG = 'amqp.routing-key';

/**
 * The view that other protocols get of an AMQP message. It never throws, and leaves out what cannot
 * be decoded.
 */
export function neutralView(origin: Uint8Array): NeutralView {
  const parts = splitOrigin(origin);
  if (parts === undefined) return { tags: NO_TAGS };
  const properties = readableProperties(parts.properties);
  const tags = new Map<string, string>();
  for (const [tag, property] of PROPERTY_TAGS) {
    const value = properties[property];
    if (value !== undefined) tags.set(tag, String(value));
  }
  const { exchange, routingKey } = decodeRoute(parts.route);
  tags.set(EXCHANGE_TAG, exchange);
  tags.set(ROUTING_KEY_TAG, routingKey);
  const id = properties.messageId;
  // Without the property, the tag carries the UUID that the broker minted. AMQP consumers still get no message-id.
  const idTag = id === undefined ? MESSAGE_ID_TAG : undefined;
  return { id, idTag, metadata: headersToMetadata(properties.headers), tags };
}

/** A message's attributes, and the tags from which an AMQP consumer gets its properties. */
export function tagsOfPortable({ attributes, properties }: PortableMessage): Tags {
  const tags = new Map(attributeTags(attributes));
  for (const [name, value] of Object.entries(properties)) {
    const tag = `amqp.${name === 'subject' ? 'type' : name}`;
    if (value !== undefined && !tags.has(tag) && PROPERTY_TAGS.some(([known]) => known === tag))
      tags.set(tag, value);
  }
  return tags;
}

/** The properties other than the headers as text, by their names in the specification. */
export function propertiesByName(bytes: Uint8Array): Record<string, string | undefined> {
  const properties = readableProperties(bytes);
  return Object.fromEntries(
    PROPERTY_TAGS.map(([tag, property]) => [
      tag.slice(tag.indexOf('.') + 1),
      properties[property]?.toString(),
    ]),
  );
}
