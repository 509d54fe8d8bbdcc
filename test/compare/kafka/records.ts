/* The records that scripts send, and the lines that show them. */
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import {
  buildBatch,
  type BatchOptions,
  type NewRecord,
} from '../../../src/connectors/kafka/wire/batch/build.ts';
import { readTransactionOutcome } from '../../../src/connectors/kafka/wire/batch/control.ts';
import {
  AT,
  BATCH_HEADER_BYTES,
  hasValidCrc,
  readBatchHeader,
  updateCrc,
} from '../../../src/connectors/kafka/wire/batch/header.ts';
import { readRecords } from '../../../src/connectors/kafka/wire/batch/records.ts';
import type { Stored } from './books.ts';
import type { Answer } from './client.ts';
import type { Context } from './context.ts';
import type { StepOf } from './steps.ts';

export type Fetched = Answer<'Fetch'>['responses'][number]['partitions'][number];

/** A script's times run from 0 to 9. The first half lies in 1970 and the second in 2096, so the brokers' own timestamps lie between. */
export const TIMES = 10;
const FUTURE = 4e12;
const GZIP = 1;
/** It cannot be compressed, and exceeds the `max.message.bytes` that scripts set. */
const LARGE = createHash('shake256', { outputLength: 1200 }).update('large').digest();
const HEADERS: readonly NonNullable<NewRecord['headers']>[] = [
  [],
  [{ name: 'h', value: Buffer.from('1') }],
  [
    { name: 'h', value: null },
    { name: 'é', value: Buffer.alloc(0) },
    { name: 'h', value: Buffer.from('2') },
  ],
];

export function timestampOf(time: number): number {
  return (time < TIMES / 2 ? 0 : FUTURE) + 1000 * time;
}

export function showTimestamp(timestamp: number): string {
  if (timestamp < 0) return 'no time';
  return timestamp % FUTURE < 1000 * TIMES ? `time ${(timestamp % FUTURE) / 1000}` : "the broker's time";
}

/** `first` numbers the records, and decides which have headers, an empty value or none. */
export function batchOf(
  times: readonly number[],
  first: number,
  { flaw, isGzip, keys, padding = 0 }: Pick<StepOf<'send'>, 'flaw' | 'isGzip' | 'keys' | 'padding'>,
  options: BatchOptions,
): Buffer {
  const records = times.map((time, i): NewRecord => {
    const number = first + i;
    const key = keys === undefined ? `k${number}` : `shared${number % keys}`;
    const text = `v${number}${'.'.repeat(i === 0 ? padding : 0)}`;
    const value = number % 11 === 10 ? null : Buffer.from(number % 11 === 5 ? '' : text);
    return {
      timestamp: timestampOf(time),
      key: flaw === 'no-key' && i === times.length - 1 ? null : Buffer.from(key),
      value: flaw === 'large' ? LARGE : value,
      headers: HEADERS[number % HEADERS.length]!,
    };
  });
  const plain = buildBatch(records, options);
  if (!isGzip) return plain;
  const batch = Buffer.concat([
    plain.subarray(0, BATCH_HEADER_BYTES),
    gzipSync(plain.subarray(BATCH_HEADER_BYTES)),
  ]);
  batch.writeInt32BE(batch.length - AT.partitionLeaderEpoch, AT.length);
  batch.writeInt16BE(batch.readInt16BE(AT.attributes) | GZIP, AT.attributes);
  updateCrc(batch);
  return batch;
}

function showBytes(bytes: Uint8Array | null): string {
  if (bytes === null) return 'null';
  if (LARGE.equals(bytes)) return 'large';
  return `'${Buffer.from(bytes)
    .toString()
    .replace(/\.{100}\.*/, (dots) => `<${dots.length} dots>`)}'`;
}

function storedOf({ offset, key }: { offset: number; key: Uint8Array | null }): Stored {
  return { offset, key: showBytes(key) };
}

/** The records of a batch that a producer sends, with their offsets from 0. */
export function recordsOf(batch: Uint8Array): Stored[] {
  return [...readRecords(batch)].map(storedOf);
}

/** Kafka may end a response with a part of a batch, which clients ignore. */
function* wholeBatches(records: Uint8Array | null): Generator<Uint8Array> {
  for (let rest = records ?? new Uint8Array(0); rest.length >= BATCH_HEADER_BYTES;) {
    const { batchBytes } = readBatchHeader(rest);
    if (batchBytes > rest.length) return;
    yield rest.subarray(0, batchBytes);
    rest = rest.subarray(batchBytes);
  }
}

/**
 * One line for each record from `offset` on, the offset of the next Fetch, the sizes of the batches, and the records that a client
 * passes on. A broker may list more aborted transactions than the records need,
 * so the lines show which records a client drops because of that list.
 */
export function readFetched(
  context: Context,
  fetched: Pick<Fetched, 'records'> & Partial<Pick<Fetched, 'abortedTransactions'>>,
  offset: number,
) {
  const listed = [...(fetched.abortedTransactions ?? [])].sort((a, b) => a.firstOffset - b.firstOffset);
  const aborting = new Set<number>();
  const lines: string[] = [];
  const sizes: number[] = [];
  const visible: Stored[] = [];
  let next = offset;
  for (const batch of wholeBatches(fetched.records)) {
    const header = readBatchHeader(batch);
    const { producerId, baseOffset, isControl, isTransactional } = header;
    sizes.push(batch.length);
    next = baseOffset + header.lastOffsetDelta + 1;
    while (listed[0] !== undefined && listed[0].firstOffset < next) aborting.add(listed.shift()!.producerId);
    const outcome = isControl ? readTransactionOutcome(batch) : undefined;
    if (outcome === 'abort') aborting.delete(producerId);
    const flags = [
      producerId >= 0 && `${context.alias(producerId)} epoch ${header.producerEpoch}`,
      header.baseSequence >= 0 && `sequence ${header.baseSequence}`,
      isTransactional && (aborting.has(producerId) && !isControl ? 'aborted' : 'transactional'),
      header.compression !== 'none' && header.compression,
      header.isLogAppendTime && !isControl && 'append time',
      !hasValidCrc(batch) && 'damaged',
    ].filter(Boolean);
    for (const record of readRecords(batch)) {
      if (record.offset < offset) continue;
      const headers = record.headers.map(({ name, value }) => ` ${name}:${showBytes(value)}`).join('');
      const content = outcome ? `${outcome} marker` : `${showBytes(record.key)}=${showBytes(record.value)}`;
      if (!isControl && !(isTransactional && aborting.has(producerId))) visible.push(storedOf(record));
      lines.push(
        [`${record.offset} ${content}${headers}`, showTimestamp(record.timestamp), ...flags].join(', '),
      );
    }
  }
  return { lines, next, sizes, visible };
}
