import { stringField, type FieldValue } from '../wire/field-table.ts';
import type { Properties } from '../wire/properties.ts';
import { replyDestination } from './destination.ts';
import { booleanHeader, shortText, wholeHeader } from './header-values.ts';
import { headerLine, type Headers, type Version } from './wire/frame.ts';

/** The headers that are AMQP's text properties. */
const TEXT_PROPERTIES = [
  ['content-type', 'contentType'],
  ['content-encoding', 'contentEncoding'],
  ['correlation-id', 'correlationId'],
  ['reply-to', 'replyTo'],
  ['expiration', 'expiration'],
  ['amqp-message-id', 'messageId'],
  ['type', 'type'],
  ['user-id', 'userId'],
  ['app-id', 'appId'],
] as const;

/** The headers of a SEND frame that are no part of its message. */
export const FRAME_HEADERS: ReadonlySet<string> = new Set([
  'destination',
  'content-length',
  'receipt',
  'transaction',
]);
const PROPERTY_HEADERS: ReadonlySet<string> = new Set([
  ...TEXT_PROPERTIES.map(([header]) => header),
  ...['persistent', 'priority', 'timestamp'],
]);
/** The headers of a MESSAGE frame that a sender must not be able to forge. */
const DELIVERY_HEADERS: ReadonlySet<string> = new Set([
  ...['destination', 'content-length', 'subscription', 'message-id', 'redelivered', 'ack'],
]);

const PERSISTENT = 2;

/** The AMQP properties of a SEND frame. `replyTo` replaces its `reply-to` header. */
export function propertiesOf(headers: Headers, replyTo: string | undefined): Properties {
  const own = new Map<string, FieldValue>();
  for (const [name, value] of headers) {
    if (!FRAME_HEADERS.has(name) && !PROPERTY_HEADERS.has(name))
      own.set(shortText(name, name), stringField(value));
  }
  const timestamp = wholeHeader(headers, 'timestamp', Number.MAX_SAFE_INTEGER);
  const properties: { -readonly [Name in keyof Properties]: Properties[Name] } = {
    headers: own,
    deliveryMode: booleanHeader(headers, 'persistent') === true ? PERSISTENT : undefined,
    priority: wholeHeader(headers, 'priority', 255),
    timestamp: timestamp === undefined ? undefined : BigInt(timestamp),
  };
  for (const [header, name] of TEXT_PROPERTIES) properties[name] = shortText(header, headers.get(header));
  if (replyTo !== undefined) properties.replyTo = replyTo;
  return properties;
}

/** The header lines of a MESSAGE frame that come from the message's properties. */
export function propertyLines(properties: Properties, version: Version): string {
  let lines = '';
  const add = (name: string, value: string | number | bigint | undefined): void => {
    if (value !== undefined) lines += headerLine(name, String(value), version);
  };
  // As in RabbitMQ, the message's own headers come first, so they win over a property of the same name.
  for (const [name, field] of properties.headers ?? []) {
    if (name !== '' && !DELIVERY_HEADERS.has(name)) add(name, formatField(field));
  }
  for (const [header, name] of TEXT_PROPERTIES) {
    const value = properties[name];
    add(header, name === 'replyTo' && value !== undefined ? replyDestination(value) : value);
  }
  const { deliveryMode, priority, timestamp } = properties;
  add('persistent', deliveryMode === PERSISTENT ? 'true' : deliveryMode);
  add('priority', priority);
  add('timestamp', timestamp);
  return lines;
}

/** Tables, arrays, decimals and bytes have no form as a header. */
function formatField(field: FieldValue): string | undefined {
  if (field.tag === 'S') return Buffer.from(field.value).toString();
  return typeof field.value === 'object' ? undefined : String(field.value);
}
