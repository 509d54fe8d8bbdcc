import type { CoreContext } from '../../core-context.ts';
import type { Queue } from '../state/queue.ts';

/**
 * Call it when `expired` is about to leave. If the queue's router asks for it, this ends the TTL of the group's other ready messages.
 * The sweeper and the dispatcher then remove them like any others.
 */
export function expireGroupWith(core: CoreContext, queue: Queue, expired: number): void {
  const target = queue.groupedQueue.settings.deadLetter?.target;
  if (!queue.isGroup || target === undefined || !('route' in target)) return;
  const colon = target.route.indexOf(':');
  const expiresGroup = core.routers.get(target.route.slice(0, colon))?.expiresGroup;
  if (expiresGroup === undefined) return;
  const { table, deadlines } = core.queues;
  const now = core.clock.now();
  const livesOn = (slot: number): boolean =>
    slot >= 0 && slot !== expired && (table.extras.get(slot)?.expiresAt || Infinity) > now;
  // Check only the two ends of the list for live messages, so that the expiry of a whole group takes linear time. A live
  // message between expired messages is at an end once those have left.
  const list = queue.list(0);
  const first = list.head === expired ? table.next(expired) : list.head;
  if (!(livesOn(first) || livesOn(list.tail)) || !expiresGroup(target.route.slice(colon + 1))) return;
  for (let slot = list.head; slot >= 0; slot = table.next(slot)) {
    if (!livesOn(slot)) continue;
    table.extrasOf(slot).expiresAt = now;
    deadlines.set(slot, now);
  }
  core.scheduler.poke();
}
