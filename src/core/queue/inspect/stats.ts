import type { CoreContext } from '../../core-context.ts';
import type { QueueStats } from '../../queue-stats-types.ts';
import { losslessLoad } from '../limits/room.ts';
import { activityOf } from '../state/activity.ts';
import { isLimited } from '../state/bounds.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';

/** Up to this many members, scanning them is faster than defining a lazy getter. */
const EAGER_MEMBERS_MAX = 32;

/** The counts of a queue or of one message group. */
export function statsOf(core: CoreContext, queue: Queue, withActivity: boolean): QueueStats {
  const { groupedQueue } = queue;
  const one = queue.isGroup;
  const isSmall = groupedQueue.members.size <= EAGER_MEMBERS_MAX;
  const stats = {
    channel: queue.name,
    settings: groupedQueue.settings,
    ready: one ? queue.ready : groupedQueue.ready,
    delayed: one ? queue.delayedCount : groupedQueue.delayed.count,
    inFlight: one ? queue.inFlight + queue.picked : groupedQueue.inFlight.size + groupedQueue.picked,
    bytes: groupedQueue.bytes,
    bodyBytes: groupedQueue.bodyBytes,
    readyBodyBytes:
      groupedQueue.members.size === 1 || groupedQueue.keyed !== undefined
        ? groupedQueue.readyBytes
        : undefined,
    subChannels: groupedQueue.members.size - 1,
    consumers: groupedQueue.consumers.length,
    waiters: groupedQueue.waiters.size + (groupedQueue.locks?.acquirers.size ?? 0),
    firstSequence: isSmall ? firstSequenceOf(core, groupedQueue) : 0,
    lastSequence: groupedQueue.nextSequence - 1,
    sent: groupedQueue.sent,
    movedIn: groupedQueue.movedIn || undefined,
    delivered: groupedQueue.delivered,
    acknowledged: groupedQueue.acknowledged,
    returned: groupedQueue.returned,
    expired: groupedQueue.expired,
    deadLettered: groupedQueue.deadLettered,
    isBlocked: groupedQueue.isBlocked || undefined,
    parked: (one ? queue.parked : groupedQueue.parked) || undefined,
    heldDeadLetters: core.queues.heldDeadLetters.of(groupedQueue)?.bySlot.size,
    load: isLimited(groupedQueue.settings) ? losslessLoad(core.queues, groupedQueue) : undefined,
    activity: withActivity ? activityOf(groupedQueue, core.queues.table, core.clock.now()) : undefined,
  };
  // `firstSequence` scans every member, so with many members it is computed on access.
  return isSmall
    ? stats
    : Object.defineProperty(stats, 'firstSequence', { get: () => firstSequenceOf(core, groupedQueue) });
}

/** The sequence of the first ready message; 0 = none. */
function firstSequenceOf({ queues }: CoreContext, groupedQueue: GroupedQueue): number {
  let first = Infinity;
  for (const member of groupedQueue.members) {
    const slot = member.front;
    if (slot >= 0) first = Math.min(first, queues.table.sequence(slot));
  }
  return first === Infinity ? 0 : first;
}
