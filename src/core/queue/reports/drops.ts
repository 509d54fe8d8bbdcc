import type { CoreContext } from '../../core-context.ts';
import { DROP_REASONS, type Drop, type DropReason } from '../../drop-reasons.ts';
import type { EventDetails } from '../../ports/observer.ts';
import type { SettleReport } from '../../queue-types.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Queue } from '../state/queue.ts';
import { BULK_EVENTS_MAX, idIn, isReporting, placeOf } from './reporting.ts';

/* Unlike the rest of this folder, these functions are called whether or not events are observed. */

/** Counts messages of a queue that are traced elsewhere. A queue that holds the broker's own state counts nothing. */
export function countDrops(core: CoreContext, queue: Queue, reason: DropReason, count = 1): void {
  const place = placeOf(core, queue);
  if (place === undefined || !core.leadership.held) return;
  countInQueue(queue, reason, count);
  core.events.countDropsIn(place, reason, count);
}

function countInQueue({ groupedQueue }: Queue, reason: DropReason, count: number): void {
  const dropped = (groupedQueue.dropped ??= new Map<DropReason, number>());
  dropped.set(reason, (dropped.get(reason) ?? 0) + count);
}

/** Counts and traces a message that is discarded from its queue. Call it while the slot is in use. */
export function reportDrop(
  core: CoreContext,
  { queue, slot }: { readonly queue: Queue; readonly slot: number },
  reason: DropReason,
  describe: () => EventDetails,
): void {
  const place = placeOf(core, queue);
  if (place === undefined || !core.leadership.held) return;
  countInQueue(queue, reason, 1);
  core.events.countDropsIn(place, reason, 1);
  if (!core.events.isObserved) return;
  core.events.traceCountedDrop(reason, {
    at: core.clock.now(),
    resource: place.resource,
    messageId: idIn(core, place, slot) ?? '',
    queueSlot: slot,
    ...describe(),
  });
}

/** Undefined if an acknowledgement with this report discards nothing. */
export function dropReasonOf(report: SettleReport | undefined): DropReason | undefined {
  if (report?.event === 'filtered') return 'filtered';
  if (report?.event !== 'dropped') return undefined;
  // A node of another release may send no reason, or one that this release lacks.
  return report.dropReason in DROP_REASONS ? report.dropReason : 'undeliverable';
}

/**
 * Runs `remove`, which discards many messages of a queue, and counts and traces them. Messages beyond `BULK_EVENTS_MAX`, and those that
 * are not tracked, share one event without an id.
 */
export function reportRemoval(
  core: CoreContext,
  { base }: GroupedQueue,
  { dropReason, reason, client }: Drop & { readonly client?: string | undefined },
  remove: () => void,
): void {
  const { tracked } = core.queues;
  const resource = isReporting(core) ? placeOf(core, base)?.resource : undefined;
  const listed: { readonly messageId: string; readonly queueSlot: number }[] = [];
  const before = core.queues.ownedSlots;
  if (resource !== undefined)
    tracked.onRelease = ({ id }, queueSlot) => {
      if (id !== '' && listed.push({ messageId: id, queueSlot }) === BULK_EVENTS_MAX)
        tracked.onRelease = undefined;
    };
  try {
    remove();
  } finally {
    tracked.onRelease = undefined;
  }
  const count = before - core.queues.ownedSlots;
  countDrops(core, base, dropReason, count);
  if (resource === undefined) return;
  const shared = { at: core.clock.now(), resource, client };
  for (const message of listed) core.events.traceCountedDrop(dropReason, { ...shared, ...message, reason });
  const rest = count - listed.length;
  if (rest > 0)
    core.events.traceCountedDrop(dropReason, {
      ...shared,
      messageId: '',
      reason: `${reason}; messages not listed singly: ${rest}`,
    });
}
