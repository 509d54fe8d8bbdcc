import { Slice, runAtOnce, type Steps } from '../../../../base/slices.ts';
import { asBuffer } from '../bytes.ts';
import { ErrorCode, KafkaError } from '../errors.ts';
import { DECOMPRESSED_BYTES_MAX, decompress, decompressLarge } from './compression/decompress.ts';
import {
  BATCH_HEADER_BYTES,
  hasValidCrc,
  invalidRecord,
  NO_PRODUCER_ID,
  NO_TIMESTAMP,
  readBatchHeader,
  type BatchHeader,
} from './header.ts';
import { RecordCursor } from './record-cursor.ts';

const BYTES_PER_STEP = 2 * 2 ** 20;
/** Large batches are checked one at a time, so that only one of them is in memory decompressed. */
let lastLargeBatch: Promise<unknown> = Promise.resolve();

export interface BatchRules {
  /** The topic's `max.message.bytes`. */
  readonly batchBytesMax?: number;
  /** The decompression that is left for a whole request. A batch that cannot be decompressed uses up all that it was allowed. */
  readonly budget?: { bytesLeft: number };
  /** How many invalid records a whole response may still name. The first of each batch is always named. */
  readonly report?: { recordErrorsLeft: number };
  /** True for a compacted topic. */
  readonly requiresKeys?: boolean;
  /** The range that the topic accepts for producers' timestamps. A record without a timestamp always passes. */
  readonly timestampMin?: number;
  readonly timestampMax?: number;
}

type BudgetedRules = BatchRules & Required<Pick<BatchRules, 'budget'>>;

export interface ValidBatch {
  readonly header: BatchHeader;
  /** Taken from the records, because the header may be wrong. `setMaxTimestamp` corrects it. */
  readonly maxTimestamp: number;
  /** The first record with that timestamp. */
  readonly maxTimestampOffsetDelta: number;
  readonly decompressedBytes: number;
}

interface Offence {
  readonly batchIndex: number;
  readonly batchIndexErrorMessage: string;
}

/** Records break a rule of the topic. A Produce response names them, so that a client can tell them from the batch's valid records. */
export class RecordError extends KafkaError {
  override readonly name = 'RecordError';
  readonly recordErrors: Offence[] = [];
}

/** The checks are in Kafka's order, which decides the error when several fail. */
function checkHeader(batch: Uint8Array, header: BatchHeader, batchBytesMax: number): void {
  const { batchBytes, baseOffset, recordCount, lastOffsetDelta } = header;
  if (batchBytes !== batch.length)
    throw invalidRecord(
      `A partition's records must be exactly one batch, but they have ${batch.length} bytes and the batch declares ${batchBytes}.`,
    );
  if (baseOffset !== 0)
    throw invalidRecord(`The base offset of a produced batch must be 0, but it is ${baseOffset}.`);
  if (batchBytes > batchBytesMax)
    throw new KafkaError(
      ErrorCode.MESSAGE_TOO_LARGE,
      `The record batch has ${batchBytes} bytes, and max.message.bytes allows ${batchBytesMax}.`,
    );
  if (!hasValidCrc(batch))
    throw new KafkaError(ErrorCode.CORRUPT_MESSAGE, 'The record batch does not match its CRC.');
  if (recordCount <= 0 || recordCount !== lastOffsetDelta + 1)
    throw invalidRecord(
      `The record batch declares ${recordCount} records and ${lastOffsetDelta + 1} offsets. Both must be the same positive number.`,
    );
  if (header.isControl) throw invalidRecord('Clients may not write control batches.');
  if (header.producerId > NO_PRODUCER_ID && header.baseSequence < 0)
    throw invalidRecord(
      `The record batch has a producer id and the negative sequence number ${header.baseSequence}.`,
    );
  if (header.isLogAppendTime)
    throw new KafkaError(
      ErrorCode.INVALID_TIMESTAMP,
      'A producer may not set the timestamp type to LogAppendTime.',
    );
}

/**
 * Checks the `records` of one partition in a Produce request, which must be exactly one batch. Throws a `KafkaError` for the
 * response, and changes nothing.
 */
export function validateBatch(
  batch: Uint8Array | null,
  rules: BatchRules = {},
  decompressedBytesMax = DECOMPRESSED_BYTES_MAX,
): ValidBatch {
  if (batch === null || batch.length === 0) throw invalidRecord("The partition's records hold no batch.");
  const header = readBatchHeader(batch);
  checkHeader(batch, header, rules.batchBytesMax ?? Infinity);
  const payload = asBuffer(batch).subarray(BATCH_HEADER_BYTES);
  const { budget = { bytesLeft: Infinity } } = rules;
  const isCompressed = header.compression !== 'none';
  const allowed = isCompressed ? Math.min(decompressedBytesMax, budget.bytesLeft) : 0;
  budget.bytesLeft -= allowed;
  const bytes = decompress(header.compression, payload, allowed, 'borrow');
  if (isCompressed) budget.bytesLeft += allowed - bytes.length;
  return runAtOnce(checkRecords(bytes, header, rules));
}

/** Like `validateBatch`, but a batch that expands to much is checked over several turns of the event loop. */
export function validateInSlices(
  batch: Uint8Array | null,
  rules: BudgetedRules,
): ValidBatch | Promise<ValidBatch> {
  const { budget } = rules;
  const { bytesLeft } = budget;
  try {
    return validateBatch(batch, rules, BYTES_PER_STEP);
  } catch (error) {
    const isTooLarge = error instanceof KafkaError && error.code === ErrorCode.MESSAGE_TOO_LARGE;
    if (!isTooLarge || budget.bytesLeft !== bytesLeft - BYTES_PER_STEP) throw error;
    budget.bytesLeft = bytesLeft;
    const valid = lastLargeBatch.then(() => validateLarge(batch as Uint8Array, rules));
    lastLargeBatch = valid.catch(() => undefined);
    return valid;
  }
}

/** The batch is compressed, and its header has been checked. */
async function validateLarge(batch: Uint8Array, rules: BudgetedRules): Promise<ValidBatch> {
  const slice = new Slice();
  await slice.next();
  const header = readBatchHeader(batch);
  const allowed = Math.min(DECOMPRESSED_BYTES_MAX, rules.budget.bytesLeft);
  rules.budget.bytesLeft -= allowed;
  const bytes = await decompressLarge(
    header.compression,
    asBuffer(batch).subarray(BATCH_HEADER_BYTES),
    allowed,
  );
  rules.budget.bytesLeft += allowed - bytes.length;
  return slice.run(checkRecords(bytes, header, rules));
}

function* checkRecords(bytes: Buffer, header: BatchHeader, rules: BatchRules): Steps<ValidBatch> {
  const cursor = new RecordCursor(bytes, header.recordCount);
  const { requiresKeys = false, timestampMin = -Infinity, timestampMax = Infinity } = rules;
  const { report = { recordErrorsLeft: Infinity } } = rules;
  let maxTimestamp = NO_TIMESTAMP;
  let maxTimestampOffsetDelta = 0;
  let error: RecordError | undefined;
  let pauseAt = BYTES_PER_STEP;
  while (cursor.next()) {
    if (cursor.end > pauseAt) {
      pauseAt = cursor.end + BYTES_PER_STEP;
      yield;
    }
    const { index } = cursor;
    const timestamp = header.baseTimestamp + cursor.timestampDelta;
    if (timestamp > maxTimestamp) {
      maxTimestamp = timestamp;
      maxTimestampOffsetDelta = index;
    }
    let code: number = ErrorCode.INVALID_RECORD;
    let problem: string;
    if (cursor.offsetDelta !== index) problem = `has the offset delta ${cursor.offsetDelta}`;
    else if (requiresKeys && cursor.keyLength < 0) problem = 'has no key, which a compacted topic requires';
    else if ((timestamp < timestampMin || timestamp > timestampMax) && timestamp !== NO_TIMESTAMP) {
      code = ErrorCode.INVALID_TIMESTAMP;
      problem = `has the timestamp ${timestamp}, outside the topic's range of ${timestampMin} to ${timestampMax}`;
    } else continue;
    const message = `Record ${index} of the batch ${problem}.`;
    error ??= new RecordError(code, message);
    error.recordErrors.push({ batchIndex: index, batchIndexErrorMessage: message });
    if (--report.recordErrorsLeft <= 0) break;
  }
  if (error !== undefined) throw error;
  return { header, maxTimestamp, maxTimestampOffsetDelta, decompressedBytes: bytes.length };
}
