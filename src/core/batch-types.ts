import type { Loan } from '../base/memory/loan.ts';
import type { ChannelName } from './channel-name.ts';
import type { AppendedMessage } from './message.ts';
import type { Numbered } from './call-types.ts';
import type {
  DeliveredRange,
  WindowDescription,
  WindowLeaseRequest,
  WindowName,
  WindowRefusal,
  WindowSetRequest,
  WindowSettleRequest,
} from './window-types.ts';

/**
 * A batch log is a log with `LogSettings.batchFormat`. It stores each batch of records as one event and numbers the records with offsets
 * from 0. An offset never changes and is never reused. The core does not look inside a batch, except through `Translator.unpack`.
 *
 * The other log methods of `Broker` work on a batch log too. They see the committed records, whose sequence is their offset plus one, and an
 * event that they append takes one offset.
 *
 * Every method rejects with `not-found` if the channel is not a batch log. Requests and results are plain data, because they cross nodes.
 */
export interface BatchLogs {
  /** Resolves when the batch is durable. Appends to one log take effect in the order of the calls. */
  append(batch: NewBatch): Promise<BatchOutcome>;
  /** Does not wait for new records, and may stop before `maxBytes`. The caller owns the bodies and may change them. */
  read(request: BatchReadRequest): Promise<BatchPage>;
  /** Resolves when one of the logs can be read at or after its offset or is deleted, when the time is up, or when `signal` fires. */
  wait(request: BatchWaitRequest): Promise<void>;
  /** The last offset of the first batch that matches, or undefined if none does. */
  findTime(request: BatchTimeRequest): Promise<number | undefined>;
  /** Measures a run of durable batches from the index, without reading them. */
  measure(request: BatchMeasureRequest): Promise<BatchSpan>;
  describe(request: BatchDescribeRequest): Promise<BatchLogDescription>;
  /** Durably deletes the records before an offset, but none that is not yet durable. */
  trim(request: { readonly channel: ChannelName; readonly before: number }): Promise<LogOffsets>;
  /**
   * Replaces and removes stable batches, which frees their space. After a failure, the edits up to some offset may have taken effect.
   * Rejects with `precondition` if the log is another one by now.
   */
  rewrite(request: BatchRewriteRequest): Promise<void>;
  /** Durably creates, restarts or removes a window. Its pending dead letters are stored first. */
  setWindow(request: WindowSetRequest): Promise<void>;
  describeWindow(
    request: WindowName & { readonly withRuns?: boolean },
  ): Promise<WindowDescription | undefined>;
  /** Does not wait for records. Undefined if the window does not exist. */
  lease(request: WindowLeaseRequest): Promise<LeasedBatches | undefined>;
  /** Applies all settlements or none, and resolves when they are durable. */
  settle(request: WindowSettleRequest): Promise<WindowRefusal | undefined>;
}

export interface LeasedBatches {
  readonly ranges: readonly DeliveredRange[];
  /** They may hold other records too. Absent if a new leader has answered from its journal: the caller then reads them. */
  readonly batches?: readonly StoredBatch[];
}

/** `commit` and `abort` are markers: they end their producer's transaction in one log, take one offset and have no body. */
export type BatchKind = 'records' | 'transactional' | 'commit' | 'abort';

/** The producer id of a batch that is not deduplicated. */
export const NO_PRODUCER = -1;

export interface BatchHeader {
  readonly kind: BatchKind;
  /** The number of offsets that it takes. A rewritten batch may have fewer records. */
  readonly count: number;
  /** The latest of the records' own timestamps, or -1. */
  readonly maxTime: number;
  readonly producerId: number;
  /** A higher epoch fences the lower ones of the same producer. 0 without a producer. */
  readonly producerEpoch: number;
  /** The producer's number for the first record. It counts the producer's records in this log, and wraps to 0 at 2 ** 31. */
  readonly firstSequence: number;
  readonly clientId: string;
}

export interface NewBatch extends BatchHeader, Numbered {
  readonly channel: ChannelName;
  readonly body: Uint8Array;
  /** Of a marker: it is refused with `no-transaction` unless the producer's open transaction starts at this offset, or with -1 unless it has none. */
  readonly transactionStart?: number | undefined;
  /** The log skips its unused offsets below this one. */
  readonly offsetMin?: number | undefined;
}

/**
 * - `stale-epoch`: the producer has written with a higher epoch.
 * - `out-of-order`: the batch neither follows the producer's last one nor repeats one of its last five.
 * - `transaction-open`: the batch is not transactional, but its producer has an open transaction.
 */
export type BatchRefusal = 'stale-epoch' | 'out-of-order' | 'transaction-open' | 'no-transaction';

export type BatchOutcome =
  | {
      /** A duplicate is not stored again, and gets the offset and time of the original. */
      readonly outcome: 'stored' | 'duplicate';
      readonly offset: number;
      readonly storedAt: number;
      readonly startOffset: number;
    }
  | { readonly outcome: BatchRefusal };

/** The outcome of a batch that was not refused. */
export type BatchPlace = Extract<BatchOutcome, { readonly offset: number }>;

export interface LogOffsets {
  /** Records before this offset were deleted. */
  readonly start: number;
  /** Every transaction before this offset has ended. It is `end` while none is open. */
  readonly stable: number;
  /** One past the last durable record. */
  readonly end: number;
}

export interface BatchReadRequest {
  readonly channel: ChannelName;
  /** The page starts with the batch that holds this offset, or with the next one. It is empty for an offset outside the log. */
  readonly offset: number;
  /** The page ends with the first batch that reaches this offset. */
  readonly before?: number;
  readonly maxBytes: number;
  /** Return the first batch even if it is larger than `maxBytes`. */
  readonly atLeastOne: boolean;
  /** Stop at the stable offset, and list the aborted transactions. Their batches are returned like any others. */
  readonly committedOnly: boolean;
  /** Supplies the memory that the page's batches are copied into. It does not cross nodes. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined;
  /**
   * Lets the page's bodies be views of the journal's cache, which are valid until the loan ends. Other readers share them, so the
   * caller may overwrite only a field that every reader derives from the batch's header. It does not cross nodes.
   */
  readonly loan?: Loan | undefined;
}

export interface StoredBatch extends BatchHeader {
  /** Its first offset. */
  readonly offset: number;
  readonly storedAt: number;
  readonly body: Uint8Array;
  /** Present for a single message from `Broker.append`. `body` is then that message's body, and is not in the log's batch format. */
  readonly message?: AppendedMessage | undefined;
}

export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly markerOffset: number;
}

export interface BatchPage {
  /** Differs for a log that was deleted and created again. */
  readonly logId: number;
  readonly offsets: LogOffsets;
  readonly batches: readonly StoredBatch[];
  /** The aborted transactions that may have batches in this page, in the order of their markers. */
  readonly aborted: readonly AbortedTransaction[];
  /** Where to read on. It can be beyond the last batch, where records were removed. */
  readonly next: number;
}

export interface BatchPosition {
  readonly channel: ChannelName;
  readonly offset: number;
}

export interface BatchWaitRequest {
  readonly positions: readonly BatchPosition[];
  readonly committedOnly: boolean;
  /** Wait until this window of a log has records to lease, whatever the offsets are. */
  readonly window?: string;
  /** In real time. */
  readonly waitMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** Selects the durable batches that end after `offset`. */
export interface BatchTimeRequest extends BatchPosition {
  /** Matches a batch whose `maxTime` is at least this. `latest` matches the highest `maxTime`. */
  readonly time: number | 'latest';
}

/** Selects the longest run within all given bounds that begins with the batch that holds `offset`, or with the next one. */
export interface BatchMeasureRequest extends BatchPosition {
  /** Stop at the stable offset. */
  readonly committedOnly: boolean;
  /** The latest `storedAt`. */
  readonly storedBy?: number | undefined;
  readonly maxBytes?: number | undefined;
}

export interface BatchSpan {
  /** As in `BatchPage`. */
  readonly logId: number;
  /** One past the last offset of the run. The requested offset if it is empty. */
  readonly end: number;
  readonly bytes: number;
  /** Both are 0 if it is empty. */
  readonly firstStoredAt: number;
  readonly lastStoredAt: number;
}

export interface ProducerDescription {
  readonly id: number;
  readonly epoch: number;
  /** -1 if it has written no record in this epoch. */
  readonly lastSequence: number;
  /** When it last wrote to the log. */
  readonly lastAt: number;
  /** The first offset of its open transaction, or -1. */
  readonly transactionStart: number;
}

export interface BatchDescribeRequest {
  readonly channel: ChannelName;
  /** List only this producer. */
  readonly producerId?: number | undefined;
}

export interface BatchLogDescription {
  readonly offsets: LogOffsets;
  readonly bytes: number;
  readonly producers: readonly ProducerDescription[];
}

export interface BatchRewriteRequest {
  readonly channel: ChannelName;
  /** From the `BatchPage` that the batches came from. */
  readonly logId: number;
  /** The last offset of each batch to remove. Remove an abort marker only after the batches of its transaction. */
  readonly remove: readonly number[];
  /** Batches as they were read, each with its new body and `maxTime`. */
  readonly replace: readonly StoredBatch[];
}
