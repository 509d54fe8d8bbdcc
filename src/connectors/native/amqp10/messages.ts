/** Converts between messages of AMQP 1.0 and native ones, whose metadata keeps the sections as `{"amqp10":{…}}`. */
import { readBodyObject } from '../../../base/body-json.ts';
import { parseExactJson } from '../../../base/exact-json.ts';
import type { Tags } from '../../../core/message.ts';
import { messagePieces } from '../../../transport/amqp10/message/build.ts';
import {
  readBody,
  readFields,
  readHeader,
  readProperties,
  type Body,
  type Header,
  type Properties,
} from '../../../transport/amqp10/message/read.ts';
import { splitMessage } from '../../../transport/amqp10/message/sections.ts';
import { decodeValue } from '../../../transport/amqp10/types/decoder.ts';
import { encodeValue } from '../../../transport/amqp10/types/encoder.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { as, NO_FIELDS, of, type Fields, type Value } from '../../../transport/amqp10/types/value.ts';
import { jsonOf, tagOf, valueOf } from './json-values.ts';

export interface Message {
  readonly header: Header;
  readonly properties: Properties;
  readonly annotations: Fields;
  readonly applicationProperties: Fields;
  readonly footer: Fields;
  readonly body: Body;
}

export interface NativeContent {
  readonly metadata: string;
  readonly tags: Tags;
  readonly body: Uint8Array;
}

type JsonFields = Record<string, unknown>;

interface Envelope {
  readonly props?: JsonFields | undefined;
  readonly app?: JsonFields | undefined;
  readonly annotations?: JsonFields | undefined;
  readonly footer?: JsonFields | undefined;
  readonly body_section?: string;
  /** How a value body became bytes: `string`, `binary`, or `amqp` for the encoding of any other value. */
  readonly body_type?: string | undefined;
}

const TAG_PREFIX = 'amqp10.';
const ENVELOPE_START = '{"amqp10":';
/** The application property that carries the metadata of other protocols' messages. */
const METADATA = 'x-kubemq-metadata';

const text = { make: (one: unknown) => of.string(one as string), read: as.text };
const count = { make: (one: unknown) => of.long(one as number), read: as.integer };
const time = { make: (one: unknown) => of.timestamp(one as number), read: as.timestamp };
const id = { make: (one: unknown) => one as Value, read: (one: Value) => one };

/** The fields of the header and the properties, with their names in the envelope. */
const FIELDS = [
  ['header', 'durable', 'durable', { make: (one: unknown) => of.boolean(one as boolean), read: as.boolean }],
  ['header', 'priority', 'priority', count],
  ['header', 'ttlMs', 'ttl', count],
  ['properties', 'messageId', 'message_id', id],
  ['properties', 'userId', 'user_id', { make: (one: unknown) => of.binary(one as Buffer), read: as.binary }],
  ['properties', 'to', 'to', text],
  ['properties', 'subject', 'subject', text],
  ['properties', 'replyTo', 'reply_to', text],
  ['properties', 'correlationId', 'correlation_id', id],
  ['properties', 'contentType', 'content_type', text],
  ['properties', 'contentEncoding', 'content_encoding', text],
  ['properties', 'absoluteExpiryTime', 'absolute_expiry_time', time],
  ['properties', 'creationTime', 'creation_time', time],
  ['properties', 'groupId', 'group_id', text],
  ['properties', 'groupSequence', 'group_sequence', count],
  ['properties', 'replyToGroupId', 'reply_to_group_id', text],
] as const;

/** Throws an `AmqpError` for a malformed message, and for a body of sequences. */
export function readMessage(payload: Buffer): Message {
  const sections = splitMessage(payload);
  if (sections.bodyKind === 'sequence')
    throw new AmqpError(CONDITIONS.notImplemented, 'A body must be data or one value, not a sequence');
  return {
    header: readHeader(sections.header),
    properties: readProperties(sections.properties),
    annotations: readFields(sections.messageAnnotations),
    applicationProperties: readFields(sections.applicationProperties),
    footer: readFields(sections.footer),
    body: readBody(sections) ?? { kind: 'data', data: [] },
  };
}

export function encode(message: Message): Buffer[] {
  const present = (fields: Fields): Fields | undefined => (fields.size === 0 ? undefined : fields);
  return messagePieces({
    header: message.header,
    messageAnnotations: present(message.annotations),
    properties: message.properties,
    applicationProperties: present(message.applicationProperties),
    body: message.body,
    footer: present(message.footer),
  });
}

function jsonFields(fields: Fields): JsonFields | undefined {
  return fields.size === 0
    ? undefined
    : Object.fromEntries([...fields].map(([name, one]) => [name, jsonOf(one)]));
}

function bytesOf(body: Body): { readonly bytes: Buffer; readonly type?: string } {
  if (body.kind !== 'value') return { bytes: Buffer.concat(body.kind === 'data' ? body.data : []) };
  const { type, value } = body.value;
  if (type === 'string') return { bytes: Buffer.from(value), type };
  return type === 'binary'
    ? { bytes: Buffer.from(value), type }
    : { bytes: encodeValue(body.value), type: 'amqp' };
}

/** Properties and application properties become tags too, because the clients of other protocols see only those. */
export function toNative(message: Message): NativeContent & { readonly tags: Map<string, string> } {
  const props = new Map<string, Value>();
  const tags = new Map<string, string>();
  for (const [section, field, name, { make }] of FIELDS) {
    const given = (message[section] as Record<string, unknown>)[field];
    if (given === undefined) continue;
    props.set(name, make(given));
    const tag = section === 'properties' ? tagOf(make(given)) : undefined;
    if (tag !== undefined) tags.set(TAG_PREFIX + name, tag);
  }
  for (const [name, value] of message.applicationProperties) {
    const tag = name.startsWith(TAG_PREFIX) ? undefined : tagOf(value);
    if (tag !== undefined) tags.set(name, tag);
  }
  const { bytes, type } = bytesOf(message.body);
  const amqp10: Envelope = {
    props: jsonFields(props),
    app: jsonFields(message.applicationProperties),
    annotations: jsonFields(message.annotations),
    footer: jsonFields(message.footer),
    body_section: message.body.kind,
    body_type: type,
  };
  return { metadata: JSON.stringify({ amqp10 }), tags, body: bytes };
}

/** `nativeId` becomes the message id of another protocol's message. */
export function fromNative(content: NativeContent, nativeId: string | undefined): Message {
  const { metadata, tags } = content;
  const body = Buffer.from(content.body.buffer, content.body.byteOffset, content.body.length);
  const own = metadata.startsWith(ENVELOPE_START) ? unwrapped(content, body) : undefined;
  if (own !== undefined) return own;
  const applicationProperties = new Map([...tags].map(([name, tag]) => [name, of.string(tag)]));
  if (metadata !== '') applicationProperties.set(METADATA, of.string(metadata));
  return {
    header: {},
    properties: { messageId: nativeId === undefined ? undefined : of.string(nativeId) },
    annotations: NO_FIELDS,
    applicationProperties,
    footer: NO_FIELDS,
    body: { kind: 'data', data: [body] },
  };
}

function valueFields(json: JsonFields | undefined): Map<string, Value> {
  return new Map(Object.entries(json ?? {}).map(([name, one]) => [name, valueOf(one)]));
}

/** Undefined if the metadata only looks like an envelope. */
function unwrapped({ metadata, tags }: NativeContent, body: Buffer): Message | undefined {
  try {
    const amqp10 = readBodyObject(metadata, { parse: parseExactJson })?.['amqp10'] as Envelope | undefined;
    if (amqp10 === undefined) return undefined;
    const props = valueFields(amqp10.props);
    const sections: Record<'header' | 'properties', Record<string, unknown>> = { header: {}, properties: {} };
    for (const [section, field, name, { read }] of FIELDS) {
      const value = props.get(name);
      if (value !== undefined) sections[section][field] = read(value);
    }
    const message = {
      ...sections,
      annotations: valueFields(amqp10.annotations),
      applicationProperties: withTags(valueFields(amqp10.app), tags),
      footer: valueFields(amqp10.footer),
      body: bodyOf(amqp10, body),
    };
    // A number that is out of its type's range fails here.
    encode({ ...message, body: { kind: 'data', data: [] } });
    return message;
  } catch {
    return undefined;
  }
}

/** An operator or a native client may have changed tags since the message was sent. */
function withTags(properties: Map<string, Value>, tags: Tags): Fields {
  for (const [name, value] of properties)
    if (!name.startsWith(TAG_PREFIX) && tagOf(value) !== undefined && !tags.has(name))
      properties.delete(name);
  for (const [name, tag] of tags) {
    const value = properties.get(name);
    if (!name.startsWith(TAG_PREFIX) && (value === undefined || tagOf(value) !== tag))
      properties.set(name, of.string(tag));
  }
  return properties;
}

function bodyOf({ body_section: section, body_type: type }: Envelope, bytes: Buffer): Body {
  if (section !== 'value') return { kind: 'data', data: [bytes] };
  if (type === 'string') return { kind: 'value', value: of.string(bytes.toString()) };
  return { kind: 'value', value: type === 'amqp' ? decodeValue(bytes) : of.binary(bytes) };
}
