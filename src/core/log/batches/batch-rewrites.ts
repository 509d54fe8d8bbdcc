import type { BatchRewriteRequest } from '../../batch-types.js';
import type { CoreContext } from '../../core-context.js';
import { BrokerError } from '../../errors.js';
import { RecordType, type BatchEdit } from '../../records/records.js';
import type { BatchLog } from '../event-log.js';
import { BATCH_HEADER_BYTES, writeBatch } from '../../records/batch-codec.js';

/** The index closes its gaps once more than this share of its events are removed ones. */
const REMOVED_SHARE_MAX = 0.25;

/** Journals a rewrite. `settled` is called in the tick in which it takes effect or fails. */
export function writeRewrite(
  core: CoreContext,
  log: BatchLog,
  { logId, remove, replace }: BatchRewriteRequest,
  settled: (error?: BrokerError) => void,
): void {
  if (logId !== log.mintId)
    throw new BrokerError(
      'precondition',
      `Cannot rewrite log '${log.name}': it was deleted and created again`,
    );
  const { stable } = log.batches;
  const isUnstable =
    remove.some((last) => last >= stable) || replace.some((one) => one.offset + one.count > stable);
  if (isUnstable || replace.some(({ message }) => message !== undefined))
    throw new BrokerError('invalid-argument', `Only stable batches of log '${log.name}' can be rewritten`);
  const { main } = core.pipeline;
  main.begin(replace.reduce((sum, { body }) => sum + body.length + BATCH_HEADER_BYTES, remove.length * 12));
  main.u8(RecordType.batchRewrite);
  main.u32(log.id);
  main.varint(remove.length + replace.length);
  const edits: BatchEdit[] = [];
  for (const lastOffset of remove) {
    main.u64(lastOffset);
    main.u32(0);
    edits.push({ lastOffset, position: 0, length: 0, maxTime: -1 });
  }
  for (const batch of replace) {
    const lastOffset = batch.offset + batch.count - 1;
    main.u64(lastOffset);
    main.u32(0);
    const position = main.offset;
    writeBatch(main, batch, batch.offset);
    main.patchU32(position - 4, main.offset - position);
    edits.push({ lastOffset, position, length: main.offset - position, maxTime: batch.maxTime });
  }
  const base = core.pipeline.append(main, true, {
    position: -1,
    commit: () => {
      const placed = edits.map((edit) => ({ ...edit, position: base + edit.position }));
      if (!log.deleted) applyRewrite(core, log, placed);
      settled();
    },
    lose: settled,
  });
}

/** Applies a batchRewrite record in memory. Batches that are gone already are skipped. */
export function applyRewrite({ queues }: CoreContext, log: BatchLog, edits: readonly BatchEdit[]): void {
  const { index, batches } = log;
  const removed = new Set<number>();
  for (const { lastOffset, position, length, maxTime } of edits) {
    const sequence = index.atOffset(lastOffset);
    if (sequence > log.committed || index.endOffset(sequence) !== lastOffset + 1) continue;
    const former = index.length(sequence);
    if (former === 0) continue;
    queues.live.remove(index.position(sequence), former);
    log.bytes += length - former;
    if (length === 0) {
      index.clear(sequence);
      removed.add(lastOffset);
    } else {
      index.replace(sequence, position, length);
      index.setOffsets(sequence, lastOffset + 1, maxTime);
      queues.live.add(position, length);
    }
  }
  batches.revision++;
  if (removed.size > 0) batches.forgetAborted(removed);
  if (index.cleared > index.size * REMOVED_SHARE_MAX) index.closeGaps(log.committed);
}
