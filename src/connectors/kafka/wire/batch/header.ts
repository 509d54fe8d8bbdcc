// The header of a record batch in format 2: https://kafka.apache.org/documentation/#recordbatch
import { crc32c } from 'node:zlib';
import { asBuffer, readInt64, writeInt64 } from '../bytes.ts';
import { ErrorCode, KafkaError } from '../errors.ts';

export const BATCH_HEADER_BYTES = 61;
export const MAGIC = 2;
export const NO_TIMESTAMP = -1;
export const NO_PRODUCER_ID = -1;

/** Where each field starts. The length counts from the leader epoch, and the CRC covers everything from the attributes. */
export const AT = {
  baseOffset: 0,
  length: 8,
  partitionLeaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const;

export const ATTRIBUTE = {
  compression: 0x07,
  logAppendTime: 0x08,
  transactional: 0x10,
  control: 0x20,
} as const;

const COMPRESSIONS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export type Compression = (typeof COMPRESSIONS)[number];

export interface BatchHeader {
  readonly baseOffset: number;
  /** The size of the whole batch, with its header. */
  readonly batchBytes: number;
  readonly partitionLeaderEpoch: number;
  readonly compression: Compression;
  readonly isLogAppendTime: boolean;
  readonly isTransactional: boolean;
  readonly isControl: boolean;
  readonly lastOffsetDelta: number;
  readonly baseTimestamp: number;
  readonly maxTimestamp: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordCount: number;
}

export const invalidRecord = (message: string): KafkaError =>
  new KafkaError(ErrorCode.INVALID_RECORD, message);

/** The declared size of the batch at `start`, whose header must be complete and in format 2. */
function batchBytesAt(bytes: Buffer, start: number): number {
  const left = bytes.length - start;
  const magic = left > AT.magic ? bytes.readInt8(start + AT.magic) : MAGIC;
  if (magic !== MAGIC) {
    const code = magic === 0 || magic === 1 ? ErrorCode.INVALID_RECORD : ErrorCode.CORRUPT_MESSAGE;
    throw new KafkaError(
      code,
      `The record batch has format ${magic}. Only format 2 (Kafka 0.11 and later) is supported.`,
    );
  }
  if (left < BATCH_HEADER_BYTES)
    throw invalidRecord(`The record batch ends after ${left} bytes, inside its header.`);
  const size = AT.partitionLeaderEpoch + bytes.readInt32BE(start + AT.length);
  if (size < BATCH_HEADER_BYTES)
    throw new KafkaError(
      ErrorCode.CORRUPT_MESSAGE,
      `The record batch declares ${size} bytes, less than its header.`,
    );
  return size;
}

/** Needs only the first 61 bytes of the batch, and does not check the CRC. */
export function readBatchHeader(batch: Uint8Array): BatchHeader {
  const bytes = asBuffer(batch);
  const batchBytes = batchBytesAt(bytes, 0);
  const attributes = bytes.readInt16BE(AT.attributes);
  const compression = COMPRESSIONS[attributes & ATTRIBUTE.compression];
  if (compression === undefined)
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
      `The record batch has the unknown compression type ${attributes & ATTRIBUTE.compression}.`,
    );
  return {
    baseOffset: readInt64(bytes, AT.baseOffset),
    batchBytes,
    partitionLeaderEpoch: bytes.readInt32BE(AT.partitionLeaderEpoch),
    compression,
    isLogAppendTime: (attributes & ATTRIBUTE.logAppendTime) !== 0,
    isTransactional: (attributes & ATTRIBUTE.transactional) !== 0,
    isControl: (attributes & ATTRIBUTE.control) !== 0,
    lastOffsetDelta: bytes.readInt32BE(AT.lastOffsetDelta),
    baseTimestamp: readInt64(bytes, AT.baseTimestamp),
    maxTimestamp: readInt64(bytes, AT.maxTimestamp),
    producerId: readInt64(bytes, AT.producerId),
    producerEpoch: bytes.readInt16BE(AT.producerEpoch),
    baseSequence: bytes.readInt32BE(AT.baseSequence),
    recordCount: bytes.readInt32BE(AT.recordCount),
  };
}

/** The batches of a `records` field, as views. An incomplete last batch is an error. */
export function splitBatches(records: Uint8Array | null): Uint8Array[] {
  if (records === null) return [];
  const bytes = asBuffer(records);
  const batches: Uint8Array[] = [];
  for (let start = 0; start < bytes.length;) {
    const size = batchBytesAt(bytes, start);
    if (size > bytes.length - start)
      throw invalidRecord(
        `The record batch declares ${size} bytes, but only ${bytes.length - start} remain.`,
      );
    batches.push(bytes.subarray(start, start + size));
    start += size;
  }
  return batches;
}

/** For a batch that is not validated yet. */
export function isCompressed(batch: Uint8Array): boolean {
  return ((batch[AT.attributes + 1] ?? 0) & ATTRIBUTE.compression) !== 0;
}

export function hasValidCrc(batch: Uint8Array): boolean {
  return asBuffer(batch).readUInt32BE(AT.crc) === crc32c(batch.subarray(AT.attributes));
}

export function updateCrc(batch: Uint8Array): void {
  asBuffer(batch).writeUInt32BE(crc32c(batch.subarray(AT.attributes)), AT.crc);
}

/** Changes the batch in place. The CRC does not cover this field. */
export function setBaseOffset(batch: Uint8Array, baseOffset: number): void {
  writeInt64(asBuffer(batch), baseOffset, AT.baseOffset);
}

/** Changes the batch in place. The CRC does not cover this field. */
export function setLeaderEpoch(batch: Uint8Array, epoch: number): void {
  asBuffer(batch).writeInt32BE(epoch, AT.partitionLeaderEpoch);
}

/** Corrects the header in place, if it differs. Some producers leave the maximum timestamp at -1. */
export function setMaxTimestamp(batch: Uint8Array, timestamp: number): void {
  const bytes = asBuffer(batch);
  if (readInt64(bytes, AT.maxTimestamp) === timestamp) return;
  writeInt64(bytes, timestamp, AT.maxTimestamp);
  updateCrc(bytes);
}

/** Gives every record the broker's time, in place. Readers take it from the header, so nothing is decompressed. */
export function setLogAppendTime(batch: Uint8Array, timestamp: number): void {
  const bytes = asBuffer(batch);
  bytes.writeInt16BE(bytes.readInt16BE(AT.attributes) | ATTRIBUTE.logAppendTime, AT.attributes);
  writeInt64(bytes, timestamp, AT.maxTimestamp);
  updateCrc(bytes);
}
