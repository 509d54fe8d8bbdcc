/** Converts between portable messages and those of AMQP 0-9-1, by the rules of RabbitMQ's MQTT plug-in. */
import { isUtf8 } from 'node:buffer';
import type { StoredMessage } from '../../../core/message.ts';
import { encodeKey, type Attribute, type PortableMessage } from '../../kit/portable/message.ts';
import { unquoted } from '../amqp10/addresses.ts';
import { readable } from '../mapping/edited-properties.ts';
import { decodeRoute, partsOf } from '../mapping/message-origin.ts';
import { ENCODED_BODY } from '../mapping/value-bodies.ts';
import { stringField, type FieldValue } from '../wire/field-table.ts';
import type { Properties } from '../wire/properties.ts';

export const SHORT_STRING_BYTES_MAX = 255;

const RESPONSE_TOPIC = 'x-reply-to-topic';
/** Holds correlation data that is no short string. */
const CORRELATION = 'x-correlation-id';
/** The content type of a body that is encoded sections of AMQP 1.0. */
const ENCODED_CONTENT_TYPE = 'message/vnd.rabbitmq.amqp';

/** A dot in a topic stays one, and so does a slash in a routing key. */
export function routingKeyOf(topic: string): string {
  return topic.replaceAll('/', '.');
}

export function topicOf(routingKey: string): string {
  return routingKey.replaceAll('.', '/');
}

function isShort(text: string | Buffer): boolean {
  return Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX;
}

function isText(bytes: Uint8Array): boolean {
  return isUtf8(bytes) && !bytes.includes(0);
}

export function propertiesOf(
  message: PortableMessage,
  expirationMs: number | undefined,
  now: number,
): Properties {
  const { attributes, properties, correlationData } = message;
  const { 'content-type': contentType, 'reply-to': responseTopic } = properties;
  const headers = new Map<string, FieldValue>();
  // Of two attributes with one name, the first counts.
  for (const { name, value } of attributes)
    if (isShort(name) && !headers.has(name)) headers.set(name, stringField(value));
  if (responseTopic !== undefined) headers.set(RESPONSE_TOPIC, stringField(routingKeyOf(responseTopic)));
  const isId = correlationData !== undefined && isShort(correlationData) && isText(correlationData);
  if (correlationData !== undefined && !isId) headers.set(CORRELATION, { tag: 'S', value: correlationData });
  return {
    contentType: contentType !== undefined && isShort(contentType) ? contentType : undefined,
    headers: headers.size === 0 ? undefined : headers,
    deliveryMode: message.isTransient === true ? 1 : 2,
    correlationId: isId ? correlationData.toString() : undefined,
    expiration: expirationMs?.toString(),
    timestamp: expirationMs === undefined ? undefined : BigInt(Math.floor(now / 1000)),
  };
}

/** A reply address of AMQP 1.0 becomes the response topic if it names `exchange`. */
export function readMessage(
  stored: StoredMessage,
  exchange: string | undefined,
): PortableMessage | undefined {
  const parts = partsOf(stored);
  if (parts === undefined) return undefined;
  const properties = readable(parts.properties);
  const headers = new Map(properties.headers);
  const take = (name: string): Buffer | undefined => {
    const field = headers.get(name);
    if (field?.tag !== 'S' && field?.tag !== 'x') return undefined;
    headers.delete(name);
    return Buffer.from(field.value);
  };
  const { correlationId, replyTo } = properties;
  const replyKey = take(RESPONSE_TOPIC)?.toString() ?? keyInAddress(replyTo, exchange);
  const correlationData = correlationId === undefined ? take(CORRELATION) : Buffer.from(correlationId);
  const attributes: Attribute[] = [];
  for (const [name, field] of headers) {
    const text = formatField(field);
    if (text !== undefined) attributes.push({ name, value: text });
  }
  return {
    body: stored.body,
    key: encodeKey(topicOf(decodeRoute(parts.route).routingKey)),
    attributes,
    properties: {
      'content-type': properties.type === ENCODED_BODY ? ENCODED_CONTENT_TYPE : properties.contentType,
      'reply-to': replyKey === undefined ? undefined : topicOf(replyKey),
    },
    correlationData,
    isTransient: properties.deliveryMode !== 2,
  };
}

function keyInAddress(address: string | undefined, exchange: string | undefined): string | undefined {
  const [, name, key] = /^\/exchanges\/([^/]*)\/([^/]+)$/.exec(address ?? '') ?? [];
  return name !== undefined && key !== undefined && unquoted(name) === exchange ? unquoted(key) : undefined;
}

/** Undefined for tables, arrays, decimals and binary data. */
function formatField(field: FieldValue): string | undefined {
  if (field.tag === 'V') return '';
  if (field.tag === 'S') return isText(field.value) ? Buffer.from(field.value).toString() : undefined;
  return typeof field.value === 'object' ? undefined : String(field.value);
}
