import type { QueueActivity, QueueReceiver } from '../../queue-stats-types.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import type { MessageTable } from './message-table.ts';

/** The search for the oldest message looks at this many message groups, and at as many messages in flight. */
const OLDEST_SEARCH_MAX = 1_000;
/** Most consumers and waiting receives that are named. */
const RECEIVERS_MAX = 100;

export function activityOf(queue: GroupedQueue, table: MessageTable, now: number): QueueActivity {
  const { lastReceiveAt, lastWaitEndedAt, receivers, locks } = queue;
  const isLocked = locks !== undefined && locks.held.size > 0;
  return {
    oldestEnqueuedAt: oldestEnqueuedAt(queue, table),
    readySince: queue.ready > 0 ? queue.readySince : 0,
    lastReceiveAt,
    lastUsedAt: isLocked ? now : Math.max(lastReceiveAt, lastWaitEndedAt, receivers?.lastLeft?.at ?? 0),
    receivers: receiversOf(queue),
    dropped: queue.dropped && Object.fromEntries(queue.dropped),
  };
}

/**
 * The enqueue time of the oldest message that is ready or in flight, or 0. Only the first ready message of each list is
 * checked, so a message that was requeued at the tail counts only once it is first.
 */
export function oldestEnqueuedAt({ ready, members, inFlight }: GroupedQueue, table: MessageTable): number {
  if (ready + inFlight.size === 0) return 0;
  let oldest = Infinity;
  let searched = 0;
  // Members are in the order of their creation, so the first ones have the oldest messages.
  for (const { lists } of members) {
    for (const { head } of lists) if (head >= 0) oldest = Math.min(oldest, table.enqueuedAt(head));
    if (++searched === OLDEST_SEARCH_MAX) break;
  }
  for (const slot of inFlight.sample(OLDEST_SEARCH_MAX)) oldest = Math.min(oldest, table.enqueuedAt(slot));
  return oldest === Infinity ? 0 : oldest;
}

function receiversOf({ consumers, waiters }: GroupedQueue): readonly QueueReceiver[] {
  const receivers = consumers
    .slice(0, RECEIVERS_MAX)
    .map(({ request }): QueueReceiver => ({ name: request.consumer ?? '', kind: 'consumer' }));
  for (let link = waiters.first; link !== undefined && receivers.length < RECEIVERS_MAX; link = link.next)
    receivers.push({ name: link.value.request.consumer ?? '', kind: 'receive' });
  return receivers;
}
