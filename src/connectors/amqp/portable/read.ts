import { ADDED, ADDED_PREFIX } from '../../kit/portable/additions.ts';
import { encodeKey, numberTypeOf, type Attribute, type AttributeType } from '../../kit/portable/message.ts';
import type { PortableReader } from '../../kit/resources/route-endpoints.ts';
import { readable } from '../mapping/edited-properties.ts';
import { foreignParts } from '../mapping/foreign-message.ts';
import { formatField } from '../mapping/json-headers.ts';
import { decodeRoute, encodeOrigin, partsOf } from '../mapping/message-origin.ts';
import type { FieldValue } from '../wire/field-table.ts';

export const readPortable: PortableReader = (message, { resource }) => {
  const own = partsOf(message);
  const parts = own ?? foreignParts(message, resource.name);
  const properties = readable(parts.properties);
  const { exchange, routingKey } = decodeRoute(parts.route);
  const attributes: Attribute[] = [];
  for (const [name, field] of properties.headers ?? []) {
    const value = formatField(field);
    attributes.push({ name, value, type: typeOf(field, value) });
  }
  // The queue's name as a key and priority 0 count as absent, but a header that the sender has copied must not take their place.
  const hasHeader = (name: string): boolean => properties.headers?.has(name) === true;
  const hasKey =
    routingKey !== resource.name || (exchange !== '' && (hasHeader(ADDED.key) || hasHeader(ADDED.binaryKey)));
  const hasPriority = properties.priority !== 0 || hasHeader(`${ADDED_PREFIX}priority`);
  return {
    body: message.body,
    // A message that was sent straight to a queue has the queue's name as its routing key.
    key: hasKey ? encodeKey(routingKey) : undefined,
    attributes,
    properties: {
      id: properties.messageId,
      'content-type': properties.contentType,
      'content-encoding': properties.contentEncoding,
      'correlation-id': properties.correlationId,
      'reply-to': properties.replyTo,
      subject: properties.type,
      priority: hasPriority ? properties.priority?.toString() : undefined,
      expiry: properties.expiration,
    },
    time: properties.timestamp === undefined ? undefined : Number(properties.timestamp) * 1_000,
    own: own === undefined ? encodeOrigin(parts.route, parts.properties) : message.origin,
  };
};

function typeOf({ tag }: FieldValue, text: string): AttributeType | undefined {
  if (tag === 't') return 'boolean';
  if (tag === 'x') return 'binary';
  if ('SFAV'.includes(tag)) return undefined;
  const type = numberTypeOf(text);
  return type !== undefined && 'fdD'.includes(tag) ? 'number' : type;
}
