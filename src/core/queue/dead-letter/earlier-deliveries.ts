import type { ByteWriter } from '../../../base/bytes.ts';
import { RecordType, writeRequeue, writeSequences } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';
import type { Extras, MessageTable } from '../state/message-table.ts';

/**
 * A dead letter stores its first receive time as text in `maxReceiveQueue`, after this prefix, because the message table
 * cannot hold a time before the enqueue time. Every release reads that field, and ignores it while `maxReceiveCount` is 0.
 * No channel name has a space.
 */
const FIRST_RECEIVE_PREFIX = ' ';

/** The `maxReceiveQueue` that stands for a first receive time. */
export function storedFirstReceive(firstReceivedAt: number): string {
  return `${FIRST_RECEIVE_PREFIX}${firstReceivedAt}`;
}

/** Unix ms of a message's first delivery, also if that was in a queue that dead-lettered it; 0 = none. */
export function firstReceiveTime(table: MessageTable, slot: number, extras: Extras | undefined): number {
  if (
    extras !== undefined &&
    extras.reRoutedFrom !== '' &&
    extras.maxReceiveQueue.startsWith(FIRST_RECEIVE_PREFIX)
  )
    return Number(extras.maxReceiveQueue);
  const afterMs = table.chunk(slot).firstReceived[table.index(slot)] as number;
  return afterMs === 0 ? 0 : table.enqueuedAt(slot) + afterMs;
}

/** The deliveries of a message so far, including those in the queues that dead-lettered it. */
export function totalDeliveries(table: MessageTable, slot: number): number {
  const isDeadLetter = (table.extras.get(slot)?.reRoutedFrom ?? '') !== '';
  return isDeadLetter ? table.count(slot) : table.receives(slot);
}

/**
 * Gives a new dead letter its earlier deliveries, as uncounted ones: they raise `attempt` but not
 * `receiveCount`, so the new queue's delivery limit starts at zero. `w` holds its enqueue record.
 * With `isCounted`, they count towards that limit.
 */
export function addEarlierDeliveries(
  table: MessageTable,
  w: ByteWriter,
  { queue, slot, count }: { readonly queue: Queue; readonly slot: number; readonly count: number },
  isCounted = false,
): void {
  if (count === 0) return;
  // The same state that replay makes of the two records below.
  table.chunk(slot).count[table.index(slot)] = count;
  table.chunk(slot).firstReceived[table.index(slot)] = 1;
  if (!isCounted) table.extrasOf(slot).uncounted = count;
  const { base, settings } = queue.groupedQueue;
  if (!settings.durable) return;
  const sequences = new Array<number>(count).fill(table.sequence(slot));
  w.u8(RecordType.deliver);
  w.u32(base.id);
  w.u64(table.enqueuedAt(slot));
  w.u64(0);
  writeSequences(w, sequences);
  writeRequeue(w, { queue: base.id, sequences, newSequence: 0, delayedTo: 0, uncounted: !isCounted });
}
