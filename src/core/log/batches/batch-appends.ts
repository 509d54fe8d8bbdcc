import { NO_PRODUCER, type BatchOutcome, type NewBatch } from '../../batch-types.ts';
import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { RecordType } from '../../records/records.ts';
import type { AppendHost } from '../appends.ts';
import type { BatchLog } from '../event-log.ts';
import { BATCH_HEADER_BYTES, writeBatch } from '../../records/batch-codec.ts';
import type { RecentBatch } from './producers.ts';

/** The part of a logAppend record that precedes its message. */
const APPEND_RECORD_BYTES = 25;

/** Checks a batch against what the log knows of its producer, and journals it. */
export function appendBatch(
  core: CoreContext,
  host: Pick<AppendHost, 'appended'>,
  log: BatchLog,
  batch: NewBatch,
): Promise<BatchOutcome> {
  const { producers } = log.batches;
  const { producerId, transactionStart } = batch;
  if (transactionStart !== undefined && (producers.open.get(producerId) ?? -1) !== transactionStart)
    return Promise.resolve({ outcome: 'no-transaction' });
  const verdict = producerId === NO_PRODUCER ? undefined : producers.check(batch);
  if (verdict === undefined) return write(core, host, log, batch);
  if (typeof verdict === 'string') return Promise.resolve({ outcome: verdict });
  return confirmDuplicate(core, log, verdict);
}

/** Whether the log has this batch already. */
export function isRepeat({ batches }: BatchLog, batch: NewBatch): boolean {
  return batch.producerId !== NO_PRODUCER && typeof batches.producers.check(batch) === 'object';
}

/**
 * Confirms a duplicate batch. If the original is still being written, the duplicate waits for that write, and fails if it
 * fails.
 */
function confirmDuplicate(core: CoreContext, log: BatchLog, original: RecentBatch): Promise<BatchOutcome> {
  const { offset, storedAt } = original;
  return new Promise((resolve, reject) => {
    const commit = (): void =>
      resolve({ outcome: 'duplicate', offset, storedAt, startOffset: log.batches.start });
    if (offset < log.batches.end) commit();
    else core.pipeline.afterPending({ position: -1, commit, lose: reject });
  });
}

function countTransaction(
  events: CoreContext['events'],
  { batches }: BatchLog,
  { kind, producerId, count }: NewBatch,
): void {
  const { openRecords } = batches;
  const before = openRecords.get(producerId) ?? 0;
  if (kind === 'transactional') openRecords.set(producerId, before + count);
  else openRecords.delete(producerId);
  if (kind === 'commit') batches.committedRecords += before;
  if (kind === 'abort') events.countDrops('aborted', before);
}

function write(
  { pipeline, calls, queues, clock, events }: CoreContext,
  host: Pick<AppendHost, 'appended'>,
  log: BatchLog,
  batch: NewBatch,
): Promise<BatchOutcome> {
  const { index, batches } = log;
  const { main } = pipeline;
  const sequence = index.end;
  const { next } = batches;
  const offset = Math.max(next, batch.offsetMin ?? 0);
  const storedAt = Math.max(clock.now(), log.lastStoredAt);
  main.begin(APPEND_RECORD_BYTES + BATCH_HEADER_BYTES + batch.body.length);
  main.u8(RecordType.logAppend);
  main.u32(log.id);
  main.u64(sequence);
  main.u64(storedAt);
  main.u32(0);
  writeBatch(main, batch, offset);
  const length = main.offset - APPEND_RECORD_BYTES;
  main.patchU32(APPEND_RECORD_BYTES - 4, length);
  const end = offset + batch.count;
  const outcome = (): BatchOutcome => ({ outcome: 'stored', offset, storedAt, startOffset: batches.start });
  const restoreProducer = batches.producers.save(batch.producerId);
  return new Promise((resolve, reject) => {
    const commit = (): void => {
      if (log.deleted) {
        reject(new BrokerError('not-found', `Log '${log.name}' was deleted`));
        return;
      }
      log.committed = sequence;
      batches.commit(end);
      if (batch.kind === 'records') batches.committedRecords += batch.count;
      else countTransaction(events, log, batch);
      host.appended(log);
      for (const subscription of log.subscriptions) subscription.wake();
      resolve(outcome());
    };
    const lose = (error: BrokerError): void => {
      if (!log.deleted) {
        queues.live.remove(index.position(sequence), length);
        log.bytes -= length;
        index.truncate(sequence);
        batches.truncate(next);
        restoreProducer();
      }
      reject(error);
    };
    const position =
      calls.append(batch.call, outcome(), { position: -1, size: 1, commit, lose }) + APPEND_RECORD_BYTES;
    index.push(position, length, storedAt);
    queues.live.add(position, length);
    log.bytes += length;
    log.lastStoredAt = storedAt;
    batches.addBatch(batch, offset, storedAt);
  });
}
