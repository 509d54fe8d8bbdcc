import type { ProtobufReader } from '../../../base/protobuf/reader.ts';
import { tagOf, WIRE_LENGTH, WIRE_VARINT } from '../../../base/protobuf/tags.ts';
import type { ProtobufWriter } from '../../../base/protobuf/writer.ts';
import { readEntry, readNested } from './field-decoding.ts';
import { NO_BYTES, NO_MAP, type Nested, type OwnCodec, type Values } from './field-slot.ts';

/*
 * Hand-written codecs for a queue message and its send result, which a stream carries many thousand times a second. Tests
 * compare them with the codecs that are derived from the declarations in messages.ts.
 */

export const text = (field: number): number => tagOf(field, WIRE_LENGTH);
export const number = (field: number): number => tagOf(field, WIRE_VARINT);

const TEXT_1 = text(1);
const TEXT_2 = text(2);
const TEXT_3 = text(3);
const TEXT_4 = text(4);
const TEXT_5 = text(5);
const TEXT_6 = text(6);
const TEXT_7 = text(7);
const TEXT_8 = text(8);
const TEXT_9 = text(9);
const TEXT_10 = text(10);
const TEXT_11 = text(11);
const NUMBER_1 = number(1);
const NUMBER_2 = number(2);
const NUMBER_3 = number(3);
const NUMBER_4 = number(4);
const NUMBER_5 = number(5);
const NUMBER_7 = number(7);
const NUMBER_8 = number(8);
const NUMBER_9 = number(9);
const NUMBER_10 = number(10);

export function putText(tag: number, value: string | undefined, writer: ProtobufWriter): void {
  if (value !== undefined && value.length > 0) writer.string(tag, value);
}

export function putNumber(tag: number, value: number | undefined, writer: ProtobufWriter): void {
  if (value !== undefined && value !== 0) writer.int(tag, value);
}

export function putBig(tag: number, value: bigint | undefined, writer: ProtobufWriter): void {
  if (value !== undefined && value !== 0n) writer.bigInt(tag, value);
}

export function putBool(tag: number, value: boolean | undefined, writer: ProtobufWriter): void {
  if (value === true) writer.int(tag, 1);
}

interface Attributes {
  readonly timestamp?: bigint | undefined;
  readonly sequence?: number | undefined;
  readonly md5OfBody?: string | undefined;
  readonly receiveCount?: number | undefined;
  readonly reRouted?: boolean | undefined;
  readonly reRoutedFromQueue?: string | undefined;
  readonly expirationAt?: bigint | undefined;
  readonly delayedTo?: bigint | undefined;
}

function writeAttributes(value: Attributes, writer: ProtobufWriter): void {
  putBig(NUMBER_8, value.delayedTo, writer);
  putBig(NUMBER_7, value.expirationAt, writer);
  putText(TEXT_6, value.reRoutedFromQueue, writer);
  putBool(NUMBER_5, value.reRouted, writer);
  putNumber(NUMBER_4, value.receiveCount, writer);
  putText(TEXT_3, value.md5OfBody, writer);
  putNumber(NUMBER_2, value.sequence, writer);
  putBig(NUMBER_1, value.timestamp, writer);
}

export interface Policy {
  readonly expirationSeconds?: number | undefined;
  readonly delaySeconds?: number | undefined;
  readonly maxReceiveCount?: number | undefined;
  readonly maxReceiveQueue?: string | undefined;
}

export function writePolicy(value: Policy, writer: ProtobufWriter): void {
  putText(TEXT_4, value.maxReceiveQueue, writer);
  putNumber(NUMBER_3, value.maxReceiveCount, writer);
  putNumber(NUMBER_2, value.delaySeconds, writer);
  putNumber(NUMBER_1, value.expirationSeconds, writer);
}

interface Outgoing {
  readonly messageId?: string | undefined;
  readonly clientId?: string | undefined;
  readonly channel?: string | undefined;
  readonly metadata?: string | undefined;
  readonly body?: Uint8Array | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
  readonly attributes?: Attributes | undefined;
  readonly policy?: Policy | undefined;
  readonly topic?: string | undefined;
  readonly partition?: number | undefined;
  readonly partitionKey?: string | undefined;
}

/** A message with a faster encoder of its own. Its fields can still be read. */
export interface WritesItself {
  writeTo(writer: ProtobufWriter): void;
}

function writeMessage(value: Outgoing & Partial<WritesItself>, writer: ProtobufWriter): void {
  if (value.writeTo !== undefined) {
    value.writeTo(writer);
    return;
  }
  putText(TEXT_11, value.partitionKey, writer);
  putNumber(NUMBER_10, value.partition, writer);
  putText(TEXT_9, value.topic, writer);
  const { policy, attributes, tags, body } = value;
  if (policy !== undefined) {
    const lengthBefore = writer.length;
    writePolicy(policy, writer);
    writer.header(TEXT_8, lengthBefore);
  }
  if (attributes !== undefined) {
    const lengthBefore = writer.length;
    writeAttributes(attributes, writer);
    writer.header(TEXT_7, lengthBefore);
  }
  if (tags !== undefined) writer.stringMap(TEXT_6, tags);
  if (body !== undefined && body.byteLength > 0) writer.bytes(TEXT_5, body);
  putText(TEXT_4, value.metadata, writer);
  putText(TEXT_3, value.channel, writer);
  putText(TEXT_2, value.clientId, writer);
  putText(TEXT_1, value.messageId, writer);
}

/** A decoded message: all fields are there. */
class Incoming {
  messageId = '';
  clientId = '';
  channel = '';
  metadata = '';
  body: Uint8Array = NO_BYTES;
  tags: ReadonlyMap<string, string> = NO_MAP;
  attributes: Values | undefined = undefined;
  policy: Values | undefined = undefined;
  topic = '';
  partition = 0;
  partitionKey = '';
}

/** Longer strings are not cached. */
const CACHED_STRING_BYTES_MAX = 256;

/** Reads a name that repeats in every message of a stream. It is decoded again only when its bytes change. */
class CachedString {
  #text = '';
  #bytes = NO_BYTES;

  read(reader: ProtobufReader): string {
    const { buffer, at: fieldStart } = reader;
    const start = reader.span();
    const cached = this.#bytes;
    if (reader.at - start === cached.length) {
      let at = 0;
      while (at < cached.length && buffer[start + at] === cached[at]) at++;
      if (at === cached.length) return this.#text;
    }
    reader.at = fieldStart;
    const text = reader.string();
    if (reader.at - start <= CACHED_STRING_BYTES_MAX) {
      this.#text = text;
      this.#bytes = new Uint8Array(buffer.subarray(start, reader.at));
    }
    return text;
  }
}

/** The declared types of the nested messages, which are rare in requests. */
export interface QueueMessageParts {
  readonly attributes: Nested;
  readonly policy: Nested;
}

/** QueueMessage. */
export function queueMessageCodec(parts: QueueMessageParts): OwnCodec {
  const clientIds = new CachedString();
  const channels = new CachedString();
  const read = (reader: ProtobufReader, into: Incoming): Incoming => {
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      switch (tag) {
        case TEXT_1:
          into.messageId = reader.string();
          break;
        case TEXT_2:
          into.clientId = clientIds.read(reader);
          break;
        case TEXT_3:
          into.channel = channels.read(reader);
          break;
        case TEXT_4:
          into.metadata = reader.string();
          break;
        case TEXT_5:
          into.body = reader.bytes();
          break;
        case TEXT_6:
          into.tags = readEntry(into.tags, reader);
          break;
        case TEXT_7:
          into.attributes = readNested(parts.attributes, into.attributes, reader);
          break;
        case TEXT_8:
          into.policy = readNested(parts.policy, into.policy, reader);
          break;
        case TEXT_9:
          into.topic = reader.string();
          break;
        case NUMBER_10:
          into.partition = reader.int32();
          break;
        case TEXT_11:
          into.partitionKey = reader.string();
          break;
        default:
          reader.skip(tag);
      }
    }
    return into;
  };
  return { write: writeMessage, read, empty: () => new Incoming() } as unknown as OwnCodec;
}

interface SendResult {
  readonly messageId?: string | undefined;
  readonly sentAt?: bigint | undefined;
  readonly expirationAt?: bigint | undefined;
  readonly delayedTo?: bigint | undefined;
  readonly isError?: boolean | undefined;
  readonly error?: string | undefined;
  readonly refChannel?: string | undefined;
  readonly refTopic?: string | undefined;
  readonly refPartition?: number | undefined;
  readonly refHash?: string | undefined;
}

function writeSendResult(value: SendResult, writer: ProtobufWriter): void {
  putText(TEXT_10, value.refHash, writer);
  putNumber(NUMBER_9, value.refPartition, writer);
  putText(TEXT_8, value.refTopic, writer);
  putText(TEXT_7, value.refChannel, writer);
  putText(TEXT_6, value.error, writer);
  putBool(NUMBER_5, value.isError, writer);
  putBig(NUMBER_4, value.delayedTo, writer);
  putBig(NUMBER_3, value.expirationAt, writer);
  putBig(NUMBER_2, value.sentAt, writer);
  putText(TEXT_1, value.messageId, writer);
}

/** SendQueueMessageResult, which is only written here. */
export const sendResultCodec = { write: writeSendResult } as unknown as OwnCodec;
