import { BrokerError } from '../../../core/errors.js';
import type { Attribute, PortableMessage, PropertyName } from '../../kit/portable/message.js';
import { readable } from '../mapping/edited-properties.js';
import { formatField } from '../mapping/json-headers.js';
import type { MessageParts } from '../mapping/message-origin.js';
import type { PropertyList } from '../mapping/publish-properties.js';
import { stringField, type FieldTable, type FieldValue } from '../wire/field-table.js';
import { encodeProperties, type Properties } from '../wire/properties.js';

const SHORT_STRING_BYTES_MAX = 255;
/** The properties must fit in one frame of the size that clients use by default. */
const PROPERTIES_BYTES_MAX = 128_000;
/** What a message id adds to them. */
const ID_BYTES = 40;

export function isShortString(text: string): boolean {
  return Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX;
}

export function holdsProperty(name: PropertyName, value: string, { own }: PortableMessage): boolean {
  if (name === 'metadata' || name === 'trace-context') return false;
  if (name === 'expiry') return own !== undefined;
  return name === 'priority' ? /^\d{1,3}$/.test(value) && Number(value) <= 255 : isShortString(value);
}

/** The message has left its source for good, so it becomes persistent. Throws `invalid-argument`. */
export function writeProperties(
  message: PortableMessage,
  own: MessageParts | undefined,
  id: string,
): PropertyList {
  const { properties: given, time } = message;
  const before = own === undefined ? {} : readable(own.properties);
  const isTime = time !== undefined && Number.isSafeInteger(time) && time >= 0;
  const properties = {
    contentType: given['content-type'] ?? before.contentType,
    contentEncoding: given['content-encoding'] ?? before.contentEncoding,
    headers: headersOf(message.attributes, before.headers),
    deliveryMode: 2,
    priority: given.priority === undefined ? before.priority : Number(given.priority),
    correlationId: given['correlation-id'] ?? before.correlationId,
    replyTo: given['reply-to'] ?? before.replyTo,
    expiration: before.expiration,
    messageId: given.id ?? before.messageId ?? id,
    timestamp: before.timestamp ?? (isTime ? BigInt(Math.floor(time / 1_000)) : undefined),
    type: given.subject ?? before.type,
    userId: before.userId,
    appId: before.appId,
    clusterId: before.clusterId,
  } satisfies Record<keyof Properties, unknown>;
  const bytes = encodeProperties(properties);
  if (bytes.length > Math.max(PROPERTIES_BYTES_MAX, (own?.properties.length ?? 0) + ID_BYTES))
    throw invalid(`The headers and properties of an AMQP message may have ${PROPERTIES_BYTES_MAX} bytes.`);
  return own?.sections === undefined ? bytes : Object.assign(bytes, { sections: own.sections });
}

/** An unchanged header keeps its exact type. */
function headersOf(attributes: readonly Attribute[], before: FieldTable | undefined): FieldTable {
  const headers = new Map<string, FieldValue>();
  for (const attribute of attributes) {
    const { name, value } = attribute;
    if (!isShortString(name))
      throw invalid(`The name of an AMQP header may have ${SHORT_STRING_BYTES_MAX} bytes.`);
    const field = before?.get(name);
    headers.set(name, field !== undefined && formatField(field) === value ? field : fieldOf(attribute));
  }
  return headers;
}

function fieldOf({ value, type }: Attribute): FieldValue {
  switch (type) {
    case 'integer':
      return { tag: 'l', value: BigInt(value) };
    case 'number':
      return { tag: 'd', value: Number(value) };
    case 'boolean':
      return { tag: 't', value: value === 'true' };
    case 'binary':
      return { tag: 'x', value: Buffer.from(value, 'base64') };
    default:
      return stringField(value);
  }
}

export function invalid(text: string): BrokerError {
  return new BrokerError('invalid-argument', text);
}
