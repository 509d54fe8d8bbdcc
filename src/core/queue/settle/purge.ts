import type { CoreContext } from '../../core-context.ts';
import { PurgeBits } from '../../records/records.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import type { SlotList } from '../state/slot-list.ts';
import type { PurgeResult } from '../../queue-types.ts';

/** What to purge: the states in `scope` (`PurgeBits`), below a sequence, in one group or the whole queue. */
export interface PurgeOrder {
  readonly scope: number;
  readonly below: number;
  readonly only: Queue | undefined;
}

/** Applies a purge record in memory. Replay uses this too. */
export function applyPurge(
  core: Pick<CoreContext, 'queues'>,
  groupedQueue: GroupedQueue,
  order: PurgeOrder,
): PurgeResult {
  const { scope } = order;
  const members = order.only === undefined ? [...groupedQueue.members] : [order.only];
  let ready = 0;
  let delayed = 0;
  let inFlight = 0;
  if ((scope & PurgeBits.ready) !== 0) {
    for (const member of members)
      for (const list of member.lists) ready += removeListed(core, list, order, order.below);
    groupedQueue.priorityTurns = 0;
  }
  if ((scope & PurgeBits.delayed) !== 0) delayed = removeListed(core, groupedQueue.delayed, order, Infinity);
  if ((scope & PurgeBits.inFlight) !== 0) {
    for (const slot of groupedQueue.inFlight.values()) if (removeIf(core, slot, order)) inFlight++;
  }
  // A full purge also clears the dedup window, so that the same ids can be sent again.
  if (order.only === undefined && scope === (PurgeBits.ready | PurgeBits.delayed | PurgeBits.inFlight))
    core.queues.dedupIds.clear(groupedQueue);
  return { ready, delayed, inFlight };
}

/**
 * Removes a list's messages that the order covers, and returns their number. For a sorted list, `end` is the sequence at
 * which to stop.
 */
function removeListed(
  core: Pick<CoreContext, 'queues'>,
  list: SlotList,
  order: PurgeOrder,
  end: number,
): number {
  let removed = 0;
  for (let slot = list.head; slot >= 0 && core.queues.table.sequence(slot) < end;) {
    const next = core.queues.table.next(slot);
    if (removeIf(core, slot, order)) removed++;
    slot = next;
  }
  return removed;
}

function removeIf(core: Pick<CoreContext, 'queues'>, slot: number, order: PurgeOrder): boolean {
  const { table, byId } = core.queues;
  const queue = byId.get(table.queue(slot));
  if (queue === undefined || table.sequence(slot) >= order.below) return false;
  if (order.only !== undefined && queue !== order.only) return false;
  core.queues.remove(queue, slot);
  return true;
}
