import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { SavedBatchState } from '../log/batches/batch-state.ts';
import { isBatchLog, type BatchLog } from '../log/event-log.ts';
import type { LogService } from '../log/log-service.ts';
import { BATCH_LOG_LIST, type LogRows } from './log-rows.ts';

/**
 * A part of a checkpoint's description, which an old checkpoint may lack. For each batch log, it has the id, the
 * state as JSON, and the end offset and highest timestamp of each event in its index.
 */
export function writeBatchLogs(w: ByteWriter, logs: LogService, rows: LogRows): void {
  rows.write(w, BATCH_LOG_LIST, [...logs.byId.values()].filter(isBatchLog));
}

export function readBatchLogs(r: ByteReader, logs: LogService): void {
  if (r.done) return;
  for (let left = r.varint(); left > 0; left--) {
    const { index, batches } = logs.byId.get(r.u32()) as BatchLog;
    batches.restore(JSON.parse(r.text()) as SavedBatchState);
    for (let s = index.first; s < index.end; s++) index.setOffsets(s, r.u64(), r.u64() - 1);
  }
}
