import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import {
  INVALID_BATCH_BYTES_MAX,
  INVALID_BATCHES,
  javaBytes,
  SAMPLE_PRODUCER,
  SAMPLE_TIME,
  sampleRecords,
  withPayload,
} from '../../../../../test/support/kafka/batches.ts';
import { errorName, KafkaError } from '../errors.ts';
import { buildBatch } from './build.ts';
import { decompress, DECOMPRESSED_BYTES_MAX } from './compression/decompress.ts';
import { buildControlBatch, readTransactionOutcome } from './control.ts';
import {
  BATCH_HEADER_BYTES,
  hasValidCrc,
  readBatchHeader,
  setBaseOffset,
  setLeaderEpoch,
  setLogAppendTime,
  setMaxTimestamp,
  splitBatches,
} from './header.ts';
import { RECORD_HEADERS_MAX } from './record-cursor.ts';
import { readRecords } from './records.ts';
import { RecordError, validateBatch } from './validate.ts';

const CODECS = ['gzip', 'snappy', 'lz4', 'zstd'] as const;
const OTHER_CLIENTS = [
  ['snappy', 'bareSnappy'],
  ['lz4', 'checkedLz4'],
  ['zstd', 'sizedZstd'],
] as const;
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

function outcomeOf(action: () => unknown): string {
  try {
    action();
    return 'accepted';
  } catch (error) {
    if (error instanceof KafkaError) return errorName(error.code);
    throw error;
  }
}

describe("the Java client's batches", () => {
  it.each(CODECS)('are valid and readable with %s', (compression) => {
    const batch = javaBytes(compression);
    const valid = validateBatch(batch);
    expect(valid).toMatchObject({
      header: { ...SAMPLE_PRODUCER, compression, baseSequence: 17, recordCount: 44, isTransactional: true },
      maxTimestamp: readBatchHeader(batch).maxTimestamp,
      maxTimestampOffsetDelta: 3,
    });
    expect(valid.decompressedBytes).toBeGreaterThan(2 ** 16);
    const records = [...readRecords(batch)];
    // This overwrites the shared buffer, which the records must not point into.
    decompress('snappy', hex('0a 00 00 15 01'), 10, 'borrow');
    expect(buildBatch(records).equals(buildBatch(sampleRecords(44)))).toBe(true);
  });

  it('are what we read and build, byte for byte', () => {
    expect([...readRecords(javaBytes('none'))]).toEqual(sampleRecords(8));
    expect(
      buildBatch(sampleRecords(8), { ...SAMPLE_PRODUCER, baseSequence: 17, isTransactional: true }),
    ).toEqual(javaBytes('none'));
  });

  it.each(['commit', 'abort'] as const)('have the same %s marker as ours', (outcome) => {
    const marker = { ...SAMPLE_PRODUCER, outcome, timestamp: SAMPLE_TIME, coordinatorEpoch: 5 };
    expect(buildControlBatch({ ...marker, baseOffset: 9, partitionLeaderEpoch: 2 })).toEqual(
      javaBytes(outcome),
    );
    expect(readTransactionOutcome(javaBytes(outcome))).toBe(outcome);
    expect(readTransactionOutcome(javaBytes('none'))).toBeUndefined();
  });

  it('are split without a silent cut', () => {
    const batches = [javaBytes('none'), javaBytes('commit'), buildBatch([])];
    expect(splitBatches(Buffer.concat(batches))).toEqual(batches);
    expect(() => splitBatches(Buffer.concat(batches).subarray(0, -1))).toThrow(KafkaError);
    expect(splitBatches(null)).toEqual([]);
  });
});

describe('validation', () => {
  const naming = (...indexes: number[]) =>
    expect.objectContaining({
      recordErrors: indexes.map((batchIndex): unknown => expect.objectContaining({ batchIndex })),
    }) as Error;
  const rules = { requiresKeys: true, batchBytesMax: INVALID_BATCH_BYTES_MAX, timestampMax: SAMPLE_TIME };

  it.each(Object.entries(INVALID_BATCHES))('refuses a batch with %s', (_, [batch, error]) => {
    expect(outcomeOf(() => validateBatch(batch, rules))).toBe(error);
  });

  it('names the record that breaks a rule, and lets a record without a timestamp pass', () => {
    const validate = (): unknown => validateBatch(buildBatch([{}, { timestamp: 5 }]), { timestampMin: 6 });
    expect(validate).toThrow(RecordError);
    expect(validate).toThrow(naming(1));
  });

  it('names every invalid record, up to the limit of the response', () => {
    const batch = buildBatch([{}, { key: Buffer.from('k') }, {}]);
    const limited = { requiresKeys: true, report: { recordErrorsLeft: 3 } };
    expect(() => validateBatch(batch, limited)).toThrow(naming(0, 2));
    expect(() => validateBatch(batch, limited)).toThrow(naming(0));
    expect(() => validateBatch(batch, limited)).toThrow(naming(0));
  });

  it("finds the real maximum timestamp when the header's is wrong", () => {
    const batch = buildBatch([{ timestamp: 5 }, { timestamp: 9 }, { timestamp: 9 }]);
    setMaxTimestamp(batch, -1);
    expect(validateBatch(batch)).toMatchObject({
      header: { maxTimestamp: -1 },
      maxTimestamp: 9,
      maxTimestampOffsetDelta: 1,
    });
  });

  it('limits the headers of a record', () => {
    const withHeaders = (length: number): Buffer =>
      buildBatch([{ headers: Array.from({ length }, () => ({ name: '', value: null })) }]);
    expect(outcomeOf(() => validateBatch(withHeaders(RECORD_HEADERS_MAX)))).toBe('accepted');
    expect(outcomeOf(() => validateBatch(withHeaders(RECORD_HEADERS_MAX + 1)))).toBe('INVALID_RECORD');
  });
});

describe('decompression', () => {
  const plain = javaBytes('none').subarray(BATCH_HEADER_BYTES);
  const streams = [
    ...OTHER_CLIENTS.map(([compression, name]) => [compression, javaBytes(name)] as const),
    ['gzip', gzipSync(plain)] as const,
  ];

  it.each(streams)('reads %s as other clients write it, up to exactly the limit', (compression, input) => {
    expect(decompress(compression, input, plain.length, 'keep')).toEqual(plain);
    expect(outcomeOf(() => decompress(compression, input, plain.length - 1, 'keep'))).toBe(
      'MESSAGE_TOO_LARGE',
    );
  });

  it.each(streams)('refuses %s that is cut off at any byte', (compression, input) => {
    const outcomes = Array.from(input, (_, end) =>
      outcomeOf(() => decompress(compression, input.subarray(0, end), 2 ** 20, 'keep')),
    );
    expect(new Set(outcomes)).toEqual(new Set(['INVALID_RECORD']));
  });

  it.each(CODECS)("refuses Java's %s batch when it is cut off or above the limit", (compression) => {
    const batch = javaBytes(compression);
    const cut = withPayload(batch, compression, batch.subarray(BATCH_HEADER_BYTES, -1));
    expect(outcomeOf(() => validateBatch(cut))).toBe('INVALID_RECORD');
    expect(outcomeOf(() => validateBatch(batch, {}, 2 ** 16))).toBe('MESSAGE_TOO_LARGE');
  });

  it('refuses an LZ4 frame with any one byte changed, if it has checksums', () => {
    const outcomes = Array.from(javaBytes('checkedLz4'), (byte, at) => {
      const input = javaBytes('checkedLz4').fill(byte ^ 1, at, at + 1);
      return outcomeOf(() => decompress('lz4', input, 2 ** 20, 'keep'));
    });
    expect(outcomes).not.toContain('accepted');
  });

  it('allocates nothing for a size that a stream only declares', () => {
    expect(outcomeOf(() => decompress('snappy', hex('ffffffff0f 00 61'), 1000, 'keep'))).toBe(
      'INVALID_RECORD',
    );
    expect(outcomeOf(() => decompress('zstd', hex('28b52ffd 80 00 00000070 090000 61'), 1000, 'keep'))).toBe(
      'INVALID_RECORD',
    );
  });

  it('reads every zstd frame of a batch, and refuses other bytes behind them', () => {
    const frames = Buffer.concat([zstdCompressSync('one'), zstdCompressSync('two')]);
    expect(decompress('zstd', frames, 100, 'keep').toString()).toBe('onetwo');
    const withRest = Buffer.concat([frames, Buffer.from('and more')]);
    expect(outcomeOf(() => decompress('zstd', withRest, 100, 'keep'))).toBe('INVALID_RECORD');
  });

  it('stops a bomb at its own limit, whatever the caller allows', () => {
    const frame = zstdCompressSync(Buffer.alloc(2 ** 20));
    const bomb = Buffer.concat(Array.from({ length: DECOMPRESSED_BYTES_MAX / 2 ** 20 + 1 }, () => frame));
    expect(outcomeOf(() => decompress('zstd', bomb, Infinity, 'keep'))).toBe('MESSAGE_TOO_LARGE');
  });

  it('grows beyond the shared buffer', () => {
    // One literal 'a', and then 32,768 copies of 64 bytes.
    const input = Buffer.concat([hex('81808001 00 61'), Buffer.alloc(3 * 2 ** 15, hex('fe0100'))]);
    expect(decompress('snappy', input, Infinity, 'keep').equals(Buffer.alloc(2 ** 21 + 1, 'a'))).toBe(true);
  });
});

describe('a stored batch', () => {
  it('takes its offset, leader epoch and append time without losing its CRC', () => {
    const batch = javaBytes('lz4');
    setBaseOffset(batch, 2 ** 33);
    setLeaderEpoch(batch, 4);
    expect(hasValidCrc(batch)).toBe(true);
    setLogAppendTime(batch, 77);
    expect(hasValidCrc(batch)).toBe(true);
    expect(readBatchHeader(batch)).toMatchObject({
      partitionLeaderEpoch: 4,
      compression: 'lz4',
      isLogAppendTime: true,
    });
    expect([...readRecords(batch)][2]).toMatchObject({ offset: 2 ** 33 + 2, timestamp: 77 });
  });

  it.each([[[1, 4, 5]], [[]]])(
    'keeps its offsets and its producer when only records %j remain',
    (indexes: number[]) => {
      const batch = javaBytes('zstd');
      setBaseOffset(batch, 100);
      const kept = [...readRecords(batch)].filter((_, index) => indexes.includes(index));
      const compacted = buildBatch(kept, readBatchHeader(batch));
      expect([...readRecords(compacted)]).toEqual(kept);
      expect(readBatchHeader(compacted)).toMatchObject({
        ...SAMPLE_PRODUCER,
        baseOffset: 100,
        lastOffsetDelta: 43,
        baseSequence: 17,
        compression: 'none',
      });
    },
  );

  it("keeps exact timestamps beside Java's largest one", () => {
    const batch = buildBatch([{ timestamp: 2 ** 63 }, { timestamp: SAMPLE_TIME + 1 }]);
    expect([...readRecords(batch)][1]?.timestamp).toBe(SAMPLE_TIME + 1);
  });

  it('cannot be built with offsets out of order', () => {
    expect(() => buildBatch([{ offset: 3 }, { offset: 3 }])).toThrow(/out of order/);
    expect(() => buildBatch([{}, {}], { lastOffsetDelta: 0 })).toThrow(/beyond its last offset/);
  });
});
