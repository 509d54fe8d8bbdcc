import { ProtobufReader } from '../../../base/protobuf/reader.js';
import { MAP_KEY, MAP_VALUE, tagOf, WIRE_LENGTH } from '../../../base/protobuf/tags.js';
import { ProtobufWriter } from '../../../base/protobuf/writer.js';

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
  readonly messages: readonly PublishedMessage[];
  /** Size of the whole request. */
  readonly bytes: number;
}

const REQUEST_TOPIC = tagOf(1, WIRE_LENGTH);
const REQUEST_MESSAGES = tagOf(2, WIRE_LENGTH);
const MESSAGE_DATA = tagOf(1, WIRE_LENGTH);
const MESSAGE_ATTRIBUTES = tagOf(2, WIRE_LENGTH);
const MESSAGE_ORDERING_KEY = tagOf(5, WIRE_LENGTH);
const RESPONSE_MESSAGE_IDS = tagOf(1, WIRE_LENGTH);

const NO_BYTES: Uint8Array = new Uint8Array(0);
const NO_ATTRIBUTES: readonly AttributeView[] = [];

export function decodePublishRequest(bytes: Uint8Array): PublishRequestView {
  const reader = new ProtobufReader(bytes);
  let topic = '';
  const messages: PublishedMessage[] = [];
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === REQUEST_MESSAGES) messages.push(readMessage(reader));
    else if (tag === REQUEST_TOPIC) topic = reader.string();
    else reader.skip(tag);
  }
  return { topic, messages, bytes: bytes.length };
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
