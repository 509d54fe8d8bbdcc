import { writeInt64 } from '../bytes.ts';
import {
  AT,
  ATTRIBUTE,
  BATCH_HEADER_BYTES,
  MAGIC,
  NO_PRODUCER_ID,
  NO_TIMESTAMP,
  updateCrc,
  type BatchHeader,
} from './header.ts';
import type { KafkaRecord } from './records.ts';

/** The offset defaults to the next one, the timestamp to none, and the key and the value to null. */
export type NewRecord = Partial<KafkaRecord>;

/**
 * A `BatchHeader` fits, so `buildBatch(someRecords, header)` rewrites a batch and keeps its offsets and its producer's sequence
 * numbers. `maxTimestamp` counts only for an empty batch and for log-append time.
 */
export type BatchOptions = Partial<
  Omit<BatchHeader, 'batchBytes' | 'compression' | 'baseTimestamp' | 'recordCount'>
>;

/** The largest double that fits into an int64. */
const MAGNITUDE_MAX = 2 ** 63 - 1024;

/** Writes records into a buffer. Without a buffer, it only counts their bytes. */
class RecordWriter {
  at: number;
  readonly #bytes: Buffer | undefined;

  constructor(at: number, bytes?: Buffer) {
    this.at = at;
    this.#bytes = bytes;
  }

  /** Everything after the record's length. */
  body(
    { key = null, value = null, headers = [] }: NewRecord,
    offsetDelta: number,
    timestampDelta: number,
  ): void {
    this.#byte(0);
    this.varint(timestampDelta);
    this.varint(offsetDelta);
    this.#sized(key);
    this.#sized(value);
    this.varint(headers.length);
    for (const header of headers) {
      const length = Buffer.byteLength(header.name);
      this.varint(length);
      this.#bytes?.write(header.name, this.at);
      this.at += length;
      this.#sized(header.value);
    }
  }

  /** Zigzag encoding by arithmetic, because timestamps exceed the 32 bits of JavaScript's shifts. */
  varint(value: number): void {
    const magnitude = Math.min(value < 0 ? -value - 1 : value, MAGNITUDE_MAX);
    let bits = (magnitude % 64) * 2 + (value < 0 ? 1 : 0);
    for (let rest = Math.floor(magnitude / 64); rest > 0; rest = Math.floor(rest / 128)) {
      this.#byte(bits | 0x80);
      bits = rest % 128;
    }
    this.#byte(bits);
  }

  #sized(bytes: Uint8Array | null): void {
    this.varint(bytes?.length ?? -1);
    if (bytes === null) return;
    this.#bytes?.set(bytes, this.at);
    this.at += bytes.length;
  }

  #byte(value: number): void {
    if (this.#bytes !== undefined) this.#bytes[this.at] = value;
    this.at++;
  }
}

function writeOptions(batch: Buffer, options: BatchOptions): void {
  const attributes =
    (options.isLogAppendTime === true ? ATTRIBUTE.logAppendTime : 0) |
    (options.isTransactional === true ? ATTRIBUTE.transactional : 0) |
    (options.isControl === true ? ATTRIBUTE.control : 0);
  batch.writeInt16BE(attributes, AT.attributes);
  batch.writeInt32BE(options.partitionLeaderEpoch ?? -1, AT.partitionLeaderEpoch);
  writeInt64(batch, options.producerId ?? NO_PRODUCER_ID, AT.producerId);
  batch.writeInt16BE(options.producerEpoch ?? -1, AT.producerEpoch);
  batch.writeInt32BE(options.baseSequence ?? -1, AT.baseSequence);
}

/** The size of a batch of this record alone. */
export function singleBatchBytes(record: NewRecord): number {
  const counter = new RecordWriter(BATCH_HEADER_BYTES);
  counter.body(record, 0, 0);
  counter.varint(counter.at - BATCH_HEADER_BYTES);
  return counter.at;
}

/** Builds an uncompressed batch. Offsets must rise and may have gaps. Without records, the batch only holds its offsets. */
export function buildBatch(records: readonly NewRecord[], options: BatchOptions = {}): Buffer {
  const baseOffset = options.baseOffset ?? records[0]?.offset ?? 0;
  const firstTimestamp = records[0]?.timestamp ?? NO_TIMESTAMP;
  // Deltas from a rounded base would change the other records' timestamps.
  const baseTimestamp = Math.abs(firstTimestamp) <= Number.MAX_SAFE_INTEGER ? Math.trunc(firstTimestamp) : 0;
  const keepsMaxTimestamp = records.length === 0 || options.isLogAppendTime === true;
  let maxTimestamp = NO_TIMESTAMP;
  let lastDelta = -1;
  const counter = new RecordWriter(BATCH_HEADER_BYTES);
  const measured = records.map((record) => {
    const offsetDelta = record.offset === undefined ? lastDelta + 1 : record.offset - baseOffset;
    if (offsetDelta <= lastDelta)
      throw new RangeError(`Cannot build a batch: offset ${baseOffset + offsetDelta} is out of order`);
    lastDelta = offsetDelta;
    const timestamp = Math.trunc(record.timestamp ?? NO_TIMESTAMP);
    maxTimestamp = Math.max(maxTimestamp, timestamp);
    const start = counter.at;
    counter.body(record, offsetDelta, timestamp - baseTimestamp);
    const length = counter.at - start;
    counter.varint(length);
    return { record, offsetDelta, timestampDelta: timestamp - baseTimestamp, length };
  });
  const lastOffsetDelta = options.lastOffsetDelta ?? Math.max(lastDelta, 0);
  if (lastOffsetDelta < lastDelta)
    throw new RangeError('Cannot build a batch: a record lies beyond its last offset');

  const batch = Buffer.allocUnsafe(counter.at);
  const writer = new RecordWriter(BATCH_HEADER_BYTES, batch);
  for (const { record, offsetDelta, timestampDelta, length } of measured) {
    writer.varint(length);
    writer.body(record, offsetDelta, timestampDelta);
  }
  writeInt64(batch, baseOffset, AT.baseOffset);
  batch.writeInt32BE(batch.length - AT.partitionLeaderEpoch, AT.length);
  batch.writeInt8(MAGIC, AT.magic);
  batch.writeInt32BE(lastOffsetDelta, AT.lastOffsetDelta);
  writeInt64(batch, baseTimestamp, AT.baseTimestamp);
  writeInt64(
    batch,
    keepsMaxTimestamp ? (options.maxTimestamp ?? maxTimestamp) : maxTimestamp,
    AT.maxTimestamp,
  );
  batch.writeInt32BE(records.length, AT.recordCount);
  writeOptions(batch, options);
  updateCrc(batch);
  return batch;
}
