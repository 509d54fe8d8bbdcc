/* Adds messages to `GroupedQueue.landed`. */
import type { GroupedQueue } from './grouped-queue.ts';
import type { QueueStore } from './queue-store.ts';

/** Leaves the expiry of a message that is ready, or about to be, to the end of the queue's next dispatch. */
export function offer(store: QueueStore, queue: GroupedQueue, slot: number): void {
  const { extras } = store.table;
  if (extras.size > 0 && (extras.get(slot)?.expiresAt ?? 0) > 0) postponeExpiry(store, queue, slot);
}

/** Like `offer`, also for a message that has no TTL but a deadline for its retention. */
export function postponeExpiry(store: QueueStore, queue: GroupedQueue, slot: number): void {
  (queue.landed ??= new Set()).add(slot);
  queue.attended = true;
  store.touch(queue);
}
