import type { BatchPage, StoredBatch } from '../../../core/batch-types.js';
import { buildBatch } from '../wire/batch/build.js';
import { buildControlBatch } from '../wire/batch/control.js';
import { setBaseOffset, setLeaderEpoch } from '../wire/batch/header.js';
import { recordOfMessage } from './translator.js';

/** A log is never truncated when its leader changes, so clients need not tell leaders apart. */
export const LEADER_EPOCH = 0;

/** A batch from `BatchLogs.read` as Kafka's clients read it. It changes the batch's body in place. */
export function wireBatchOf(batch: StoredBatch): Uint8Array {
  const { kind, offset: baseOffset, body, message, storedAt } = batch;
  const place = { baseOffset, partitionLeaderEpoch: LEADER_EPOCH };
  if (message !== undefined) return buildBatch([recordOfMessage(message, body, storedAt)], place);
  if (kind === 'commit' || kind === 'abort') {
    const { producerId, producerEpoch } = batch;
    return buildControlBatch({ outcome: kind, producerId, producerEpoch, timestamp: storedAt, ...place });
  }
  setBaseOffset(body, baseOffset);
  setLeaderEpoch(body, LEADER_EPOCH);
  return body;
}

/** The batches of a page that was read from `offset`. Where only removed records follow, an empty batch takes the client past them. */
export function wireBatchesOf({ batches, next }: BatchPage, offset: number): Uint8Array[] {
  if (batches.length > 0 || next <= offset) return batches.map(wireBatchOf);
  return [buildBatch([], { baseOffset: next - 1, partitionLeaderEpoch: LEADER_EPOCH })];
}
