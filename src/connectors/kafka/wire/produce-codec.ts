/*
 * Reads and writes the usual Produce request and response without the schema tables, which took longer than storing the batches.
 * Each function returns undefined for anything else, including invalid input. The tables then do the work, or report the error.
 */
import { asBuffer, writeInt64 } from './bytes.ts';
import { APIS } from './gen/apis.ts';
import type {
  ProduceRequest,
  ProduceRequestPartitionProduceData,
  ProduceRequestTopicProduceData,
  ProduceResponse,
  ProduceResponsePartition,
} from './gen/messages.ts';
import { ZERO_UUID } from './schema.ts';

/** The versions with record errors in the response, and with the topics' names. */
const VERSIONS = { min: 8, max: 12 };
/** Of the topics, and of each one's partitions. A flexible version has such a count in one byte. */
const ITEMS_MAX = 100;
/** It needs one byte too. */
const NAME_BYTES_MAX = 126;
/** What a partition's response has besides its lists, texts and tagged fields. */
const PARTITION_BYTES = 30;
/** Room for the lengths and the end of one struct, in any version. */
const FRAMING_BYTES_MAX = 8;

const isDirect = (version: number): boolean => version >= VERSIONS.min && version <= VERSIONS.max;

class Cursor {
  readonly bytes: Buffer;
  readonly isFlexible: boolean;
  at = 0;

  constructor(bytes: Buffer, version: number) {
    this.bytes = bytes;
    this.isFlexible = version >= APIS.Produce.flexibleFrom;
  }

  /** The bytes beyond the end read as zeros, so check `at` afterwards. */
  integer(size: 1 | 2 | 4): number {
    let value = ((this.bytes[this.at++] ?? 0) << 24) >> 24;
    for (let i = 1; i < size; i++) value = (value << 8) | (this.bytes[this.at++] ?? 0);
    return value;
  }

  /** Negative for null, and for a varint of more than four bytes. */
  length(classicBytes: 2 | 4): number {
    if (!this.isFlexible) return this.integer(classicBytes);
    for (let value = 0, shift = 0; shift < 28; shift += 7) {
      const byte = this.bytes[this.at++] ?? 0;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value - 1;
    }
    return -2;
  }

  /** Whether a struct ends within the request, without tagged fields. */
  endsPlainly(): boolean {
    return (!this.isFlexible || this.integer(1) === 0) && this.at <= this.bytes.length;
  }
}

/** Takes a request that is not transactional. */
export function readProduce(version: number, body: Uint8Array): ProduceRequest | undefined {
  if (!isDirect(version)) return undefined;
  const cursor = new Cursor(asBuffer(body), version);
  if (cursor.length(2) !== -1) return undefined;
  const acks = cursor.integer(2);
  const timeoutMs = cursor.integer(4);
  const count = cursor.length(4);
  if (count < 0 || count > ITEMS_MAX) return undefined;
  const topicData: ProduceRequestTopicProduceData[] = [];
  while (topicData.length < count) {
    const topic = readTopic(cursor);
    if (topic === undefined) return undefined;
    topicData.push(topic);
  }
  return cursor.endsPlainly() ? { transactionalId: null, acks, timeoutMs, topicData } : undefined;
}

function readTopic(cursor: Cursor): ProduceRequestTopicProduceData | undefined {
  const nameBytes = cursor.length(2);
  if (nameBytes < 0 || nameBytes > NAME_BYTES_MAX) return undefined;
  const name = cursor.bytes.toString('utf8', cursor.at, (cursor.at += nameBytes));
  const count = cursor.length(4);
  if (count < 0 || count > ITEMS_MAX) return undefined;
  const partitionData: ProduceRequestPartitionProduceData[] = [];
  while (partitionData.length < count) {
    const index = cursor.integer(4);
    const length = cursor.length(4);
    if (length < 0) return undefined;
    partitionData.push({ index, records: cursor.bytes.subarray(cursor.at, (cursor.at += length)) });
    if (!cursor.endsPlainly()) return undefined;
  }
  return cursor.endsPlainly() ? { name, topicId: ZERO_UUID, partitionData } : undefined;
}

/** Takes a response without errors, and returns the whole frame with its size prefix. */
export function writeProduce(
  version: number,
  correlationId: number,
  { responses = [], throttleTimeMs = 0, nodeEndpoints }: ProduceResponse,
): Uint8Array | undefined {
  if (!isDirect(version) || nodeEndpoints !== undefined || responses.length > ITEMS_MAX) return undefined;
  let bytesMax = 3 * FRAMING_BYTES_MAX;
  for (const { name = '', partitionResponses = [] } of responses) {
    if (name.length > NAME_BYTES_MAX || partitionResponses.length > ITEMS_MAX) return undefined;
    bytesMax +=
      name.length + FRAMING_BYTES_MAX + partitionResponses.length * (PARTITION_BYTES + FRAMING_BYTES_MAX);
  }
  const output = new Output(bytesMax, version);
  output.integer(correlationId, 4);
  output.endStruct();
  output.length(responses.length, 4);
  for (const { name = '', partitionResponses = [] } of responses) {
    if (!output.ascii(name)) return undefined;
    output.length(partitionResponses.length, 4);
    for (const partition of partitionResponses) if (!writePartition(output, partition)) return undefined;
    output.endStruct();
  }
  output.integer(throttleTimeMs, 4);
  output.endStruct();
  return output.finish();
}

function writePartition(output: Output, partition: ProduceResponsePartition): boolean {
  const { index = 0, baseOffset = 0, logAppendTimeMs = -1, logStartOffset = -1 } = partition;
  const { errorCode, recordErrors, errorMessage, currentLeader } = partition;
  if ((errorCode ?? recordErrors ?? errorMessage ?? currentLeader) !== undefined) return false;
  output.integer(index, 4);
  // The error code.
  output.integer(0, 2);
  output.int64(baseOffset);
  output.int64(logAppendTimeMs);
  output.int64(logStartOffset);
  // An empty list of record errors, and null for the error message.
  output.length(0, 4);
  output.length(-1, 2);
  output.endStruct();
  return true;
}

class Output {
  readonly #bytes: Buffer;
  readonly #isFlexible: boolean;
  /** The size comes first. */
  #at = 4;

  constructor(bytesMax: number, version: number) {
    this.#bytes = Buffer.allocUnsafe(bytesMax);
    this.#isFlexible = version >= APIS.Produce.flexibleFrom;
  }

  integer(value: number, size: 1 | 2 | 4): void {
    for (let shift = 8 * size - 8; shift >= 0; shift -= 8) this.#bytes[this.#at++] = value >> shift;
  }

  int64(value: number): void {
    writeInt64(this.#bytes, value, this.#at);
    this.#at += 8;
  }

  length(length: number, classicBytes: 2 | 4): void {
    if (this.#isFlexible) this.integer(length + 1, 1);
    else this.integer(length, classicBytes);
  }

  /** Returns false if the text is not ASCII. */
  ascii(text: string): boolean {
    this.length(text.length, 2);
    let codes = 0;
    for (let i = 0; i < text.length; i++) codes |= this.#bytes[this.#at++] = text.charCodeAt(i);
    return codes < 0x80;
  }

  endStruct(): void {
    if (this.#isFlexible) this.integer(0, 1);
  }

  finish(): Uint8Array {
    this.#bytes.writeInt32BE(this.#at - 4);
    return this.#bytes.subarray(0, this.#at);
  }
}
