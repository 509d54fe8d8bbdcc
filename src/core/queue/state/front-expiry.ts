/*
 * With `QueueSettings.expiry`, a message whose TTL ends behind another one stays ready, without a deadline. It gets its deadline again
 * when it reaches the front, so the sweeper removes it even if nothing else looks at the queue.
 */
import { NOTHING } from './bounds.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { Queue } from './queue.ts';
import { State, type MessageTable } from './message-table.ts';

/** The ready message that can expire, once one of this level has left. -1 if there is none. */
export function expiringFront(table: MessageTable, queue: Queue, level: number): number {
  return queue.groupedQueue.expiry === 'priority-front' ? queue.list(level).head : queue.next(table);
}

/** As in RabbitMQ's classic queues, a new message that could only be dropped does not wait for the front. */
export function dropsNewAtOnce({ settings }: GroupedQueue): boolean {
  return (
    settings.messageTtlMs === NOTHING && settings.deadLetter === undefined && settings.ordering === undefined
  );
}

/** Whether the message cannot expire now, because it is not at the front. */
export function waitsForFront(table: MessageTable, queue: Queue, slot: number): boolean {
  if (queue.groupedQueue.expiry === undefined) return false;
  return table.state(slot) !== State.ready || expiringFront(table, queue, table.priority(slot)) !== slot;
}
