import { countDrops, dropReasonOf } from './drops.ts';
import type { CoreContext } from '../../core-context.ts';
import { newEvent, type EventDraft, type EventPlace } from '../../ports/observer.ts';
import type { Delivery, Receiver, Settlement, SettleReport } from '../../queue-types.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { idIn, isReporting, placeOf } from './reporting.ts';
import type { Tracked } from '../state/tracked-messages.ts';
import { storedContentOf } from './stored-content.ts';
import { type LeaseEndCause, counts } from '../../lease-ends.ts';

/** Reports a message that has just been leased. One that needs no acknowledgement is reported as `acked` too. */
export function reportDelivered(
  core: CoreContext,
  delivery: Delivery,
  slot: number,
  lease: { readonly place: EventPlace; readonly at: number; readonly receiver: Receiver },
): void {
  const { place, at, receiver } = lease;
  const { resource, view } = place;
  const messages = core.queues.tracked;
  let tracked = messages.at(slot);
  if (tracked === undefined || tracked.id === '') tracked = messages.track(slot, view.idOf(delivery.message));
  tracked.delivery = delivery.attempt;
  tracked.consumer = receiver.consumer;
  tracked.connection = receiver.connection;
  tracked.deliveredAt = at;
  tracked.isIntermediary = receiver.isIntermediary === true;
  if (tracked.isIntermediary) return;
  const event = newEvent('delivered', at, resource, tracked.id);
  event.consumer = receiver.consumer;
  event.connection = receiver.connection;
  event.attempt = delivery.receiveCount;
  const { key } = core.queues.queueOf(slot);
  if (typeof key === 'string') event.reason = `in ${view.groupTerm} '${key}'`;
  event.queueSlot = slot;
  event.content = () => storedContentOf(core.translators, view, delivery.message);
  core.events.emit(event);
  if (delivery.leaseEndsAt !== undefined) return;
  const acked = newEvent('acked', at, resource, tracked.id);
  acked.consumer = receiver.consumer;
  acked.connection = receiver.connection;
  acked.attempt = delivery.receiveCount;
  acked.heldMs = 0;
  acked.queueSlot = slot;
  acked.reason = 'the consumer takes messages without acknowledging them';
  core.events.emit(acked);
}

/** The entry of a message, if it describes its latest delivery. */
function leaseOf({ queues }: CoreContext, slot: number): Tracked | undefined {
  const tracked = queues.tracked.at(slot);
  return tracked?.delivery === queues.table.count(slot) ? tracked : undefined;
}

/** Reports acknowledgements. Call it whether or not events are observed, because a report can make them drops. */
export function reportAcked(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  slots: readonly number[],
  report: SettleReport | undefined,
): void {
  const dropReason = dropReasonOf(report);
  if (dropReason !== undefined) countDrops(core, groupedQueue.base, dropReason, slots.length);
  if (isReporting(core)) reportLeasesEnded(core, groupedQueue, slots, { event: 'acked', report });
}

/** Reports the end of leases, before their messages change state. */
export function reportLeasesEnded(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  slots: Iterable<number>,
  end: {
    readonly event: EventDraft['event'];
    readonly report?: SettleReport | undefined;
    readonly delayMs?: number | undefined;
    /** The broker has ended the leases, so the events must not name the consumer as the one who did. */
    readonly isByBroker?: boolean;
    /** Leaves out the leases of intermediaries, which no consumer has seen. */
    readonly onlyDelivered?: boolean;
  },
): void {
  const place = placeOf(core, groupedQueue.base);
  if (place === undefined) return;
  const at = core.clock.now();
  const { report } = end;
  const removal = end.event === 'acked' ? report : undefined;
  const dropReason = dropReasonOf(removal);
  const kind = removal?.event === 'dropped' ? undefined : removal?.event;
  for (const slot of slots) {
    const lease = leaseOf(core, slot);
    if (end.onlyDelivered === true && lease?.isIntermediary === true) continue;
    const id = lease?.id ?? idIn(core, place, slot) ?? '';
    const event = newEvent(kind ?? end.event, at, place.resource, id);
    event.attempt = core.queues.table.receives(slot);
    event.delayMs = end.delayMs;
    event.queueSlot = slot;
    if (lease !== undefined) {
      event.consumer = end.isByBroker === true ? undefined : lease.consumer;
      event.connection = lease.connection;
      event.heldMs = at - lease.deliveredAt;
    }
    if (report !== undefined) {
      event.reason = report.reason;
      event.mentions = report.mentions;
      event.target = report.target;
      event.client = report.client;
    }
    if (dropReason === undefined) core.events.emit(event);
    else core.events.traceCountedDrop(dropReason, event, removal?.event);
    const copyId = report?.copyIds?.[core.queues.table.sequence(slot)];
    if (copyId === undefined || event.target === undefined) continue;
    const link = {
      messageId: copyId,
      parentId: id,
      source: place.resource,
      resourceKind: report?.targetKind,
      queueSlot: slot,
    };
    core.events.report({ event: 'moved', at, resource: event.target, client: event.client, ...link });
  }
}

/** Reports a nack or a rejection. */
export function reportNacked(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  slots: readonly number[],
  { settlement, report }: { readonly settlement: Settlement; readonly report?: SettleReport | undefined },
): void {
  const nack = settlement.kind === 'nack' ? settlement : undefined;
  const isUncounted = nack !== undefined && !counts(nack, false);
  const cause = nack && BROKERS_CAUSES[nack.cause];
  const reason =
    nack === undefined
      ? 'rejected without requeue'
      : [cause, isUncounted && UNCOUNTED].filter(Boolean).join('; ') || undefined;
  reportLeasesEnded(core, groupedQueue, slots, {
    event: 'nacked',
    report: report ?? { reason },
    delayMs: nack?.delayMs === 0 ? undefined : nack?.delayMs,
    onlyDelivered: isUncounted,
    isByBroker: cause !== undefined || nack?.cause === 'recalled' || nack?.cause === 'unsent',
  });
}

/** The ends of a lease that its consumer has not asked for. */
const BROKERS_CAUSES: Readonly<Partial<Record<LeaseEndCause, string>>> = {
  disconnected:
    'the broker requeued it, because its consumer closed its stream, channel or connection without settling it',
  'timed-out':
    'the broker requeued it, because its consumer did not settle it within the acknowledgement timeout',
  unconfirmed: 'the broker requeued it, because it may not have reached its consumer',
  interrupted: 'the broker requeued it, because a node stopped or a leader changed',
  refused: 'the broker requeued it, because it had closed the channel or connection of its consumer',
};

const UNCOUNTED = 'returned to the queue, and the delivery does not count';

export function reportLeasesExpired(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  slots: readonly number[],
): void {
  const term = placeOf(core, groupedQueue.base)?.view.leaseTerm ?? '';
  const { table } = core.queues;
  // The lease of an acknowledgement that waits for an earlier message is renewed.
  const ended = slots.filter(
    (slot) => core.queues.queueOf(slot).batch?.waitingAcks.has(table.sequence(slot)) !== true,
  );
  const report = { reason: `the ${term} ended without an acknowledgement` };
  reportLeasesEnded(core, groupedQueue, ended, { event: 'lease-expired', report });
}
