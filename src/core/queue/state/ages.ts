/* Whether a message is too old. `QueueLimits` removes such messages. */
import type { Clock } from '../../../base/clock.ts';
import { expiryTime } from '../../../base/expiry.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { MessageTable } from './message-table.ts';

interface Context {
  readonly clock: Clock;
  readonly queues: { readonly table: MessageTable };
}

export function isPastTtl({ clock, queues }: Context, slot: number, now: number): boolean {
  const expiresAt = queues.table.extras.get(slot)?.expiresAt ?? 0;
  return expiresAt !== 0 && expiresAt <= expiryTime(clock, now);
}

export function isPastRetention(
  { clock, queues }: Context,
  { settings: { retentionMs } }: GroupedQueue,
  slot: number,
  now: number,
): boolean {
  return retentionMs > 0 && queues.table.enqueuedAt(slot) + retentionMs <= expiryTime(clock, now);
}
