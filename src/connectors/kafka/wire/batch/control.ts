// A transaction ends with a control batch in each of its partitions. The batch's one record says how it ended.
import { asBuffer } from '../bytes.ts';
import { buildBatch } from './build.ts';
import { readBatchHeader } from './header.ts';
import { readRecords } from './records.ts';

/** By their type in the record's key. */
const OUTCOMES = ['abort', 'commit'] as const;
export type TransactionOutcome = (typeof OUTCOMES)[number];

/** The key and the value both begin with an int16 version, which is 0. */
const VERSION_BYTES = 2;
const KEY_BYTES = VERSION_BYTES + 2;
const VALUE_BYTES = VERSION_BYTES + 4;

export interface TransactionMarker {
  readonly outcome: TransactionOutcome;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timestamp: number;
  readonly coordinatorEpoch?: number;
  readonly baseOffset?: number;
  readonly partitionLeaderEpoch?: number;
}

export function buildControlBatch({
  outcome,
  timestamp,
  coordinatorEpoch = 0,
  ...options
}: TransactionMarker): Buffer {
  const key = Buffer.alloc(KEY_BYTES);
  key.writeInt16BE(OUTCOMES.indexOf(outcome), VERSION_BYTES);
  const value = Buffer.alloc(VALUE_BYTES);
  value.writeInt32BE(coordinatorEpoch, VERSION_BYTES);
  return buildBatch([{ key, value, timestamp }], { ...options, isTransactional: true, isControl: true });
}

/** Undefined for a batch that is not a commit or abort marker. */
export function readTransactionOutcome(batch: Uint8Array): TransactionOutcome | undefined {
  if (!readBatchHeader(batch).isControl) return undefined;
  const [record] = readRecords(batch);
  const key = record?.key ?? null;
  return key === null || key.length < KEY_BYTES
    ? undefined
    : OUTCOMES[asBuffer(key).readInt16BE(VERSION_BYTES)];
}
