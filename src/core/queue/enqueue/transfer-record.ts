import type { CoreContext } from '../../core-context.ts';
import type { EntryWriter } from '../../records/entry-writer.ts';
import { RecordType, writeEnqueueRecord, type EnqueueRecord } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';

/** A message that changes from one durable queue to another. Its stored bytes stay where they are. */
interface SlotTransfer {
  readonly queue: Queue;
  readonly slot: number;
  readonly target: Queue;
  readonly enqueued: EnqueueRecord;
}

export function writeTransfer(
  { queues }: CoreContext,
  w: EntryWriter,
  { queue, slot, enqueued }: SlotTransfer,
): void {
  w.u8(RecordType.transfer);
  w.u32(queue.groupedQueue.base.id);
  w.u64(queues.table.sequence(slot));
  writeEnqueueRecord(w, enqueued);
}

/** Applies a transfer record in memory, leaving the slot pending in `target`. Replay uses this too. */
export function applyTransfer(core: Pick<CoreContext, 'queues'>, t: SlotTransfer): void {
  const { table } = core.queues;
  const { enqueued } = t;
  core.queues.moveToQueue(t.queue, t.slot, t.target, enqueued.sequence);
  const c = table.chunk(t.slot);
  const i = table.index(t.slot);
  c.enqueuedAt[i] = enqueued.enqueuedAt;
  c.priority[i] = enqueued.priority;
  const extras = table.extrasOf(t.slot);
  extras.expiresAt = enqueued.expiresAt;
  extras.delayedTo = enqueued.delayedTo;
  extras.maxReceiveCount = enqueued.maxReceiveCount;
  extras.maxReceiveQueue = enqueued.maxReceiveQueue;
  extras.reRoutedFrom = enqueued.reRoutedFrom;
  extras.uncounted = 0;
  if (extras.wasInterrupted === true) extras.wasInterrupted = false;
}
