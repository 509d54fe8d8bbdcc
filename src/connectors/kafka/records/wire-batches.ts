import {
  NO_PRODUCER,
  type BatchPage,
  type BatchReadRequest,
  type StoredBatch,
} from '../../../core/batch-types.ts';
import { buildBatch } from '../wire/batch/build.ts';
import { buildControlBatch } from '../wire/batch/control.ts';
import { AT, readBatchHeader, setBaseOffset, setLeaderEpoch, updateCrc } from '../wire/batch/header.ts';
import { FORMAT, recordOfMessage } from './translator.ts';

/** A log is never truncated when its leader changes, so clients need not tell leaders apart. */
export const LEADER_EPOCH = 0;

const OFFSET_DELTA_MAX = 2 ** 31 - 1;

const ABORT_MARKER: Omit<StoredBatch, 'producerId' | 'offset'> = {
  kind: 'abort',
  count: 1,
  maxTime: -1,
  producerEpoch: 0,
  firstSequence: 0,
  clientId: '',
  storedAt: 0,
  body: new Uint8Array(0),
};

/** A batch from `BatchLogs.read` as Kafka's clients read it. It sets two fields of the body in place, to the same values for every reader. */
export function wireBatchOf(batch: StoredBatch): Uint8Array {
  const { kind, offset: baseOffset, body, message, storedAt } = batch;
  const place = { baseOffset, partitionLeaderEpoch: LEADER_EPOCH };
  if (message !== undefined) {
    const record = recordOfMessage(message, body, storedAt);
    const isLogAppendTime =
      message.origin?.protocol === FORMAT && readBatchHeader(message.origin.bytes).isLogAppendTime;
    return buildBatch(
      [record],
      isLogAppendTime ? { ...place, isLogAppendTime, maxTimestamp: record.timestamp } : place,
    );
  }
  if (kind === 'commit' || kind === 'abort') {
    const { producerId, producerEpoch, maxTime } = batch;
    const timestamp = maxTime < 0 ? storedAt : maxTime;
    return buildControlBatch({ outcome: kind, producerId, producerEpoch, timestamp, ...place });
  }
  setBaseOffset(body, baseOffset);
  setLeaderEpoch(body, LEADER_EPOCH);
  return body;
}

/** The batches of a page that was read from `offset`. Where only removed records follow, a filler takes the client past them. */
function wireBatchesOf(page: BatchPage, offset: number): Uint8Array[] {
  const { next } = page;
  const batches = page.aborted.length === 0 ? page.batches : withAbortMarkers(page);
  if (batches.length > 0 || next <= offset) return batches.map(wireBatchOf);
  return [fillerOf(offset, next)];
}

/**
 * The page as a client gets it. Markers and other protocols' messages are larger on the wire than in the log, so a page that was read
 * with `maxBytes` may have to be cut.
 */
export function wirePageOf(
  page: BatchPage,
  { offset, maxBytes, atLeastOne }: Pick<BatchReadRequest, 'offset' | 'maxBytes' | 'atLeastOne'>,
): { readonly page: BatchPage; readonly records: readonly Uint8Array[] } {
  const records = wireBatchesOf(page, offset);
  let bytes = 0;
  const count = records.findIndex((one, i) => (bytes += one.length) > maxBytes && (i > 0 || !atLeastOne));
  const firstLeft = records[count];
  if (firstLeft === undefined) return { page, records };
  const next = count === 0 ? offset : readBatchHeader(firstLeft).baseOffset;
  const batches = page.batches.filter((batch) => batch.offset + batch.count <= next);
  const aborted = count === 0 ? [] : page.aborted.filter(({ firstOffset }) => firstOffset < next);
  return { page: { ...page, batches, aborted, next }, records: records.slice(0, count) };
}

/**
 * A batch that spans the removed offsets `[from, to)`. It cannot be empty, because kafka-go would start again from the beginning and
 * kafkajs would never advance. Its one record is a marker of no producer. That lies before `from` if it can, since kafka-go shows markers.
 */
function fillerOf(from: number, to: number): Uint8Array {
  const baseOffset = from === 0 ? to - 1 : from - 1;
  const batch = buildControlBatch({
    outcome: 'commit',
    producerId: NO_PRODUCER,
    producerEpoch: -1,
    timestamp: 0,
    baseOffset,
    partitionLeaderEpoch: LEADER_EPOCH,
  });
  batch.writeInt32BE(Math.min(to - 1 - baseOffset, OFFSET_DELTA_MAX), AT.lastOffsetDelta);
  updateCrc(batch);
  return batch;
}

/** Replaces abort markers that were set aside as damaged. Without its marker, a client would drop the producer's next transaction too. */
function withAbortMarkers({ batches, aborted, next }: BatchPage): readonly StoredBatch[] {
  const present = new Set(batches.flatMap(({ kind, offset }) => (kind === 'abort' ? offset : [])));
  const missing = aborted.filter(({ markerOffset }) => markerOffset < next && !present.has(markerOffset));
  if (missing.length === 0) return batches;
  const markers = missing.map(({ producerId, markerOffset }) => ({
    ...ABORT_MARKER,
    producerId,
    offset: markerOffset,
  }));
  return [...batches, ...markers].sort((a, b) => a.offset - b.offset);
}
