/* Applies a queue's delay to the messages that its ordered groups already have. */
import type { GroupedQueue } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import type { QueueStore } from './queue-store.ts';
import { slotsOf } from './slot-list.ts';

/** Delays the messages of ordered groups that a higher `orderedDelayMsMax` affects. */
export function raiseDelays(store: QueueStore, groupedQueue: GroupedQueue): void {
  const { table } = store;
  const { orderedDelayRaisedAt = 0, orderedDelayMsMax = 0 } = groupedQueue.settings;
  const slots = [...slotsOf(table, groupedQueue.delayed)];
  for (const list of [...groupedQueue.members].flatMap(({ lists }) => lists)) {
    for (let slot = list.head; slot >= 0; slot = table.next(slot))
      if (table.enqueuedAt(slot) + orderedDelayMsMax > orderedDelayRaisedAt) slots.push(slot);
  }
  for (const slot of slots) {
    const queue = store.queueOf(slot);
    if (!queue.isOrdered || store.wasOut(slot)) continue;
    store.pick(queue, slot);
    store.putDelayed(queue, slot, raisedDelayEnd(store, queue, slot));
  }
}

/**
 * The end of a message's delay after the queue's delay was raised. See `QueueSettings.orderedDelayRaisedAt`. A message that
 * was enqueued after that time waits until the raised delays have ended, so that it overtakes no earlier message.
 */
export function raisedDelayEnd(store: QueueStore, { groupedQueue }: Queue, slot: number): number {
  const { orderedDelayRaisedAt = 0, orderedDelayMsMax = 0 } = groupedQueue.settings;
  const enqueuedAt = store.table.enqueuedAt(slot);
  const ownEnd = store.table.extras.get(slot)?.delayedTo ?? 0;
  return Math.max(Math.min(enqueuedAt, orderedDelayRaisedAt) + orderedDelayMsMax, enqueuedAt, ownEnd);
}

/** Shortens the delay of a message in an ordered group to `orderedDelayMsMax`. */
export function boundDelay(store: QueueStore, queue: Queue, slot: number): void {
  const most = queue.groupedQueue.settings.orderedDelayMsMax;
  if (most === undefined || !queue.isOrdered || store.wasOut(slot)) return;
  const extras = store.table.extrasOf(slot);
  extras.delayedTo = Math.min(extras.delayedTo, store.table.enqueuedAt(slot) + most);
  // End the delay now, not by timer: the group's next message may become ready in this tick.
  if (most === 0) store.endDelay(queue, slot);
  else store.deadlines.set(slot, extras.delayedTo);
}
