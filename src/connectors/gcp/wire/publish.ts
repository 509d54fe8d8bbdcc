import { ProtobufReader } from '../../../base/protobuf/reader.ts';
import { MAP_KEY, MAP_VALUE, tagOf, WIRE_LENGTH } from '../../../base/protobuf/tags.ts';
import { ProtobufWriter } from '../../../base/protobuf/writer.ts';

/** Codec of google.pubsub.v1.PublishRequest and PublishResponse. Bodies and attributes stay where they arrived. */

/**
 * One PubsubMessage of a request, as views into its bytes. A message id or publish time from the
 * client is ignored.
 */
export interface PublishedMessage {
  readonly data: Uint8Array;
  /** Whole `attributes` fields (tag, length, entry), as sent. */
  readonly attributes: readonly AttributeView[];
  /** UTF-8; empty when there is none. */
  readonly orderingKey: Uint8Array;
}

/** One map entry: the whole field, and its key and value (UTF-8). */
export interface AttributeView {
  readonly field: Uint8Array;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface PublishRequestView {
  readonly topic: string;
  readonly count: number;
  /** May be decoded on first use. */
  readonly messages: readonly PublishedMessage[];
  /** Size of the whole request. */
  readonly bytes: number;
  /** Absent unless the request can be stored without `messages`. */
  readonly outline?: PublishOutline;
}

/** Where the messages are in a request whose messages are not empty, and have one ordering key and no special attribute. */
export interface PublishOutline {
  readonly request: Buffer;
  readonly dataStarts: number[];
  readonly dataLengths: number[];
  /** All `attributes` fields of a message. */
  readonly attributeStarts: number[];
  readonly attributeLengths: number[];
  /** UTF-8; empty when there is none. */
  orderingKey: Uint8Array;
  /** The most attributes of one message, and the bytes of the longest key and value. */
  readonly largest: { attributes: number; keyBytes: number; valueBytes: number };
}

const REQUEST_TOPIC = tagOf(1, WIRE_LENGTH);
const REQUEST_MESSAGES = tagOf(2, WIRE_LENGTH);
const MESSAGE_DATA = tagOf(1, WIRE_LENGTH);
const MESSAGE_ATTRIBUTES = tagOf(2, WIRE_LENGTH);
const MESSAGE_ORDERING_KEY = tagOf(5, WIRE_LENGTH);
const RESPONSE_MESSAGE_IDS = tagOf(1, WIRE_LENGTH);

const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_ATTRIBUTES: readonly AttributeView[] = [];

const RESERVED_KEY_PREFIX = Buffer.from('goog').readInt32BE();
const DROPPED_KEY_PREFIX = Buffer.from('_pub').readInt32BE();
const LOWER_CASE_BITS = 0x20202020;

/** Whether these are the first four bytes of an attribute key that may be refused or dropped. */
function isSpecialKeyPrefix(prefix: number): boolean {
  return (prefix | LOWER_CASE_BITS) === RESERVED_KEY_PREFIX || prefix === DROPPED_KEY_PREFIX;
}

export function decodePublishRequest(bytes: Uint8Array): PublishRequestView {
  return outlinePublishRequest(bytes) ?? decodeEachMessage(bytes);
}

class OutlinedRequest implements PublishRequestView {
  readonly topic: string;
  readonly count: number;
  readonly bytes: number;
  readonly outline: PublishOutline;
  #messages: readonly PublishedMessage[] | undefined;

  constructor(topic: string, outline: PublishOutline) {
    this.topic = topic;
    this.count = outline.dataStarts.length;
    this.bytes = outline.request.length;
    this.outline = outline;
  }

  get messages(): readonly PublishedMessage[] {
    return (this.#messages ??= decodeEachMessage(this.outline.request).messages);
  }
}

/** Makes no object for a message. */
function outlinePublishRequest(bytes: Uint8Array): PublishRequestView | undefined {
  const reader = new ProtobufReader(bytes);
  let topic = '';
  const outline: PublishOutline = {
    request: reader.buffer,
    dataStarts: [],
    dataLengths: [],
    attributeStarts: [],
    attributeLengths: [],
    orderingKey: NO_BYTES,
    largest: { attributes: 0, keyBytes: 0, valueBytes: 0 },
  };
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === REQUEST_TOPIC) topic = reader.string();
    else if (tag !== REQUEST_MESSAGES) reader.skip(tag);
    else if (!outlineMessage(reader, outline)) return undefined;
  }
  return new OutlinedRequest(topic, outline);
}

/** Adds a PubsubMessage to the outline, or returns false. */
function outlineMessage(reader: ProtobufReader, outline: PublishOutline): boolean {
  const outerEnd = reader.enter();
  let dataStart = 0;
  let dataEnd = 0;
  let keyStart = 0;
  let keyEnd = 0;
  let attributeStart = 0;
  let attributeEnd = 0;
  let attributes = 0;
  while (reader.at < reader.end) {
    const start = reader.at;
    const tag = reader.tag();
    if (tag === MESSAGE_DATA) {
      dataStart = reader.span();
      dataEnd = reader.at;
    } else if (tag === MESSAGE_ATTRIBUTES) {
      if (attributes++ === 0) attributeStart = start;
      else if (start !== attributeEnd) return false;
      if (!skipPlainAttribute(reader, outline)) return false;
      attributeEnd = reader.at;
    } else if (tag === MESSAGE_ORDERING_KEY) {
      keyStart = reader.utf8Span();
      keyEnd = reader.at;
    } else reader.skip(tag);
  }
  reader.leave(outerEnd);
  outline.largest.attributes = Math.max(outline.largest.attributes, attributes);
  outline.dataStarts.push(dataStart);
  outline.dataLengths.push(dataEnd - dataStart);
  outline.attributeStarts.push(attributeStart);
  outline.attributeLengths.push(attributeEnd - attributeStart);
  return (dataEnd > dataStart || attributes > 0) && takeOrderingKey(outline, keyStart, keyEnd);
}

/** Whether the key is that of the first message. */
function takeOrderingKey(outline: PublishOutline, start: number, end: number): boolean {
  const { request, dataStarts } = outline;
  if (dataStarts.length === 1 && end > start) outline.orderingKey = request.subarray(start, end);
  const { orderingKey } = outline;
  if (end - start !== orderingKey.length) return false;
  for (let i = 0; i < orderingKey.length; i++) if (request[start + i] !== orderingKey[i]) return false;
  return true;
}

/** Reads a map entry, and tells whether it can be stored as it came. */
function skipPlainAttribute(reader: ProtobufReader, { largest }: PublishOutline): boolean {
  const outerEnd = reader.enter();
  let keyStart = 0;
  let keyLength = 0;
  let valueLength = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === MAP_KEY) {
      keyStart = reader.utf8Span();
      keyLength = reader.at - keyStart;
    } else if (tag === MAP_VALUE) {
      const valueStart = reader.utf8Span();
      valueLength = reader.at - valueStart;
    } else reader.skip(tag);
  }
  reader.leave(outerEnd);
  if (keyLength >= 4 && isSpecialKeyPrefix(reader.buffer.readInt32BE(keyStart))) return false;
  largest.keyBytes = Math.max(largest.keyBytes, keyLength);
  largest.valueBytes = Math.max(largest.valueBytes, valueLength);
  return keyLength > 0;
}

/** Decodes any request. The result has no outline. */
export function decodeEachMessage(bytes: Uint8Array): PublishRequestView {
  const reader = new ProtobufReader(bytes);
  let topic = '';
  const messages: PublishedMessage[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === REQUEST_MESSAGES) messages.push(readMessage(reader));
    else if (tag === REQUEST_TOPIC) topic = reader.string();
    else reader.skip(tag);
  }
  return { topic, count: messages.length, messages, bytes: bytes.length };
}

/** Reads a length-delimited PubsubMessage. */
function readMessage(reader: ProtobufReader): PublishedMessage {
  const outerEnd = reader.enter();
  let data = NO_BYTES;
  let orderingKey = NO_BYTES;
  let attributes: AttributeView[] | undefined;
  while (reader.at < reader.end) {
    const start = reader.at;
    const tag = reader.tag();
    if (tag === MESSAGE_DATA) data = reader.bytes();
    else if (tag === MESSAGE_ATTRIBUTES) (attributes ??= []).push(readAttribute(reader, start));
    else if (tag === MESSAGE_ORDERING_KEY) orderingKey = readUtf8(reader);
    else reader.skip(tag);
  }
  reader.leave(outerEnd);
  return { data, attributes: attributes ?? NO_ATTRIBUTES, orderingKey };
}

/** Reads a map entry whose tag has been read; `start` is where the tag began. */
function readAttribute(reader: ProtobufReader, start: number): AttributeView {
  const outerEnd = reader.enter();
  let key = NO_BYTES;
  let value = NO_BYTES;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === MAP_KEY) key = readUtf8(reader);
    else if (tag === MAP_VALUE) value = readUtf8(reader);
    else reader.skip(tag);
  }
  reader.leave(outerEnd);
  return { field: reader.buffer.subarray(start, reader.at), key, value };
}

function readUtf8(reader: ProtobufReader): Uint8Array {
  return reader.buffer.subarray(reader.utf8Span(), reader.at);
}

export function encodePublishResponse(messageIds: readonly string[]): Buffer {
  const writer = new ProtobufWriter(messageIds.reduce((sum, id) => sum + 2 + id.length, 0));
  for (let i = messageIds.length - 1; i >= 0; i--)
    writer.string(RESPONSE_MESSAGE_IDS, messageIds[i] as string);
  return writer.view();
}
