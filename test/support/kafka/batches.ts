import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { buildBatch } from '../../../src/connectors/kafka/wire/batch/build.ts';
import {
  AT,
  BATCH_HEADER_BYTES,
  updateCrc,
  type Compression,
} from '../../../src/connectors/kafka/wire/batch/header.ts';
import type { KafkaRecord } from '../../../src/connectors/kafka/wire/batch/records.ts';
import type { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';

export const SAMPLE_TIME = 1_700_000_000_000;
export const SAMPLE_PRODUCER = { producerId: 2 ** 40, producerEpoch: 3 } as const;

const GOLDEN = JSON.parse(
  readFileSync(new URL('java-batches.golden.json', import.meta.url), 'utf8'),
) as Record<string, string>;

/** What test/system/other-languages/kafka/java/Batches.java printed. The last three are compressed records without a batch header. */
export function javaBytes(
  name: Compression | 'commit' | 'abort' | 'bareSnappy' | 'sizedZstd' | 'checkedLz4',
): Buffer {
  return Buffer.from(GOLDEN[name]!, 'base64');
}

/** The records in Java's batches: 8 in the uncompressed one, and 44 in the others, which fill several blocks. */
export function sampleRecords(count: number): KafkaRecord[] {
  const headers = [
    { name: 'h', value: Buffer.from([0, 255]) },
    { name: 'h', value: null },
    { name: 'é', value: Buffer.alloc(0) },
  ];
  return Array.from({ length: count }, (_, i) => {
    const digits = Array.from({ length: i }, (_, n) => (n * n) % 97).join('');
    return {
      offset: i,
      timestamp: SAMPLE_TIME + (((i * 7) % 11) - 3) * 10_000_000_000,
      key: i % 3 === 1 ? null : Buffer.from(`key ${i}`),
      value: i % 5 === 2 ? null : Buffer.from(digits + `value ${i}`.repeat((i * i) / 2)),
      headers: i % 4 === 0 ? headers : [],
    };
  });
}

/** The header of `batch` with another payload, and with the right length and CRC. */
export function withPayload(batch: Buffer, compression: Compression, payload: Uint8Array): Buffer {
  const result = Buffer.concat([batch.subarray(0, BATCH_HEADER_BYTES), payload]);
  const codec = ['none', 'gzip', 'snappy', 'lz4', 'zstd'].indexOf(compression);
  result.writeInt16BE((result.readInt16BE(AT.attributes) & ~7) | codec, AT.attributes);
  result.writeInt32BE(result.length - AT.partitionLeaderEpoch, AT.length);
  updateCrc(result);
  return result;
}

const RECORD = { key: Buffer.from('k'), value: Buffer.from('v'), timestamp: SAMPLE_TIME };
const valid = (): Buffer => buildBatch([RECORD, RECORD]);

function changed(at: number, value: number, bytes: number): Buffer {
  const batch = valid();
  batch.writeIntBE(value, at, bytes);
  if (at > AT.crc) updateCrc(batch);
  return batch;
}

const counted = (count: number, payload: Buffer): Buffer =>
  withPayload(buildBatch(Array.from({ length: count }, () => RECORD)), 'none', payload);
const payload = valid().subarray(BATCH_HEADER_BYTES);

/** A compacted topic that accepts batches up to this size and timestamps up to an hour ahead refuses each of `INVALID_BATCHES`. */
export const INVALID_BATCH_BYTES_MAX = 1000;

export const INVALID_BATCHES: Readonly<Record<string, readonly [Buffer, keyof typeof ErrorCode]>> = {
  'no bytes': [Buffer.alloc(0), 'INVALID_RECORD'],
  'half a header': [valid().subarray(0, 30), 'INVALID_RECORD'],
  'a missing last byte': [valid().subarray(0, -1), 'INVALID_RECORD'],
  'a second batch': [Buffer.concat([valid(), valid()]), 'INVALID_RECORD'],
  'a negative length': [changed(AT.length, -1, 4), 'CORRUPT_MESSAGE'],
  'format 1': [changed(AT.magic, 1, 1), 'INVALID_RECORD'],
  'format 3': [changed(AT.magic, 3, 1), 'CORRUPT_MESSAGE'],
  'a wrong CRC': [changed(AT.crc, 1, 4), 'CORRUPT_MESSAGE'],
  'a base offset': [buildBatch([RECORD], { baseOffset: 5 }), 'INVALID_RECORD'],
  'too many bytes': [
    buildBatch([{ ...RECORD, value: Buffer.alloc(INVALID_BATCH_BYTES_MAX) }]),
    'MESSAGE_TOO_LARGE',
  ],
  'no records': [buildBatch([]), 'INVALID_RECORD'],
  'a wrong last offset': [changed(AT.lastOffsetDelta, 2, 4), 'INVALID_RECORD'],
  'fewer records than declared': [counted(3, payload), 'INVALID_RECORD'],
  'more records than declared': [counted(1, payload), 'INVALID_RECORD'],
  'a key longer than its record': [changed(BATCH_HEADER_BYTES + 4, 20, 1), 'INVALID_RECORD'],
  'a header without a name': [counted(1, Buffer.from('12000000026b01020101', 'hex')), 'INVALID_RECORD'],
  'a control record': [buildBatch([RECORD], { isControl: true }), 'INVALID_RECORD'],
  'a producer without a sequence': [buildBatch([RECORD], SAMPLE_PRODUCER), 'INVALID_RECORD'],
  'a record without a key': [buildBatch([RECORD, { ...RECORD, key: null }]), 'INVALID_RECORD'],
  'a timestamp in the far future': [buildBatch([{ ...RECORD, timestamp: 2 ** 52 }]), 'INVALID_TIMESTAMP'],
  'log-append time': [buildBatch([RECORD], { isLogAppendTime: true }), 'INVALID_TIMESTAMP'],
  'a wrong offset delta': [changed(BATCH_HEADER_BYTES + 3, 2, 1), 'INVALID_RECORD'],
  'an unknown compression': [changed(AT.attributes, 7, 2), 'UNSUPPORTED_COMPRESSION_TYPE'],
  'cut-off gzip': [withPayload(valid(), 'gzip', gzipSync(payload).subarray(0, -12)), 'INVALID_RECORD'],
};
