import { ProtobufReader } from '../../../base/protobuf/reader.ts';
import { tagOf, WIRE_LENGTH, WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import type { AttributeView } from './publish.ts';

/**
 * A PubsubMessage without its data, encoded: what the connector keeps of a message next to the body and writes back
 * untouched. The ordering key stands first when there is one, so that routing sees it without reading on.
 */

const ATTRIBUTES = tagOf(2, WIRE_LENGTH);
const MESSAGE_ID = tagOf(3, WIRE_LENGTH);
const PUBLISH_TIME = tagOf(4, WIRE_LENGTH);
const ORDERING_KEY = tagOf(5, WIRE_LENGTH);
const TIME_SECONDS = tagOf(1, WIRE_VARINT);
const TIME_NANOS = tagOf(2, WIRE_VARINT);

export interface MessageFields {
  readonly messageId: string;
  /** Unix ms. */
  readonly publishTime: number;
  readonly orderingKey: string;
  readonly attributes: ReadonlyMap<string, string>;
}

/** The `publish_time` field for a Unix time in whole milliseconds. */
export function encodePublishTime(timeMs: number): Uint8Array {
  const seconds = Math.floor(timeMs / 1000);
  const nanos = Math.floor(timeMs - seconds * 1000) * 1_000_000;
  const writer = new ProtobufWriter(16);
  if (nanos > 0) writer.int(TIME_NANOS, nanos);
  writer.int(TIME_SECONDS, seconds);
  writer.header(PUBLISH_TIME, 0);
  return writer.view();
}

export interface MessageFieldParts {
  readonly orderingKey: Uint8Array;
  readonly messageId: string;
  /** The encoded `publish_time` field. */
  readonly publishTime: Uint8Array;
  readonly attributes: readonly AttributeView[];
}

/** Writes the fields of one message and returns a view of them. */
export function writeMessageFields(writer: ProtobufWriter, parts: MessageFieldParts): Buffer {
  const { attributes, orderingKey } = parts;
  const lengthBefore = writer.length;
  for (let i = attributes.length - 1; i >= 0; i--) writer.raw((attributes[i] as AttributeView).field);
  writer.raw(parts.publishTime);
  writer.string(MESSAGE_ID, parts.messageId);
  if (orderingKey.length > 0) writer.bytes(ORDERING_KEY, orderingKey);
  return writer.view(lengthBefore);
}

/** Encodes fields that are given as text, for messages from other protocols. */
export function encodeMessageFields(fields: MessageFields): Buffer {
  const writer = new ProtobufWriter();
  writer.stringMap(ATTRIBUTES, fields.attributes);
  writer.raw(encodePublishTime(fields.publishTime));
  writer.string(MESSAGE_ID, fields.messageId);
  if (fields.orderingKey !== '') writer.string(ORDERING_KEY, fields.orderingKey);
  return writer.view();
}

/** The ordering key of encoded fields, or ''. Reads only the first field. */
export function orderingKeyOf(fields: Uint8Array): string {
  if (fields[0] !== ORDERING_KEY) return '';
  const reader = new ProtobufReader(fields);
  reader.tag();
  return reader.string();
}

export function decodeMessageFields(fields: Uint8Array): MessageFields {
  const reader = new ProtobufReader(fields);
  const attributes = new Map<string, string>();
  let messageId = '';
  let publishTime = 0;
  let orderingKey = '';
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ATTRIBUTES) reader.stringMapEntry(attributes);
    else if (tag === MESSAGE_ID) messageId = reader.string();
    else if (tag === PUBLISH_TIME) publishTime = decodeTime(reader.bytes());
    else if (tag === ORDERING_KEY) orderingKey = reader.string();
    else reader.skip(tag);
  }
  return { messageId, publishTime, orderingKey, attributes };
}

function decodeTime(bytes: Uint8Array): number {
  const reader = new ProtobufReader(bytes);
  let seconds = 0;
  let nanos = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === TIME_SECONDS) seconds = reader.int64();
    else if (tag === TIME_NANOS) nanos = reader.int32();
    else reader.skip(tag);
  }
  return seconds * 1000 + Math.floor(nanos / 1_000_000);
}
