import type { ChannelName } from '../../channel-name.js';
import type { CoreContext } from '../../core-context.js';
import type { Provenance, StoredMessage } from '../../message.js';
import type { EventDetails, MessageEventKind } from '../../ports/observer.js';
import type { DeadLetterReason, QueueSettings } from '../../queue-types.js';
import type { GroupedQueue, Queue } from '../state/grouped-queue.js';
import { firstEvent, reportPublished, storedArrival } from './arrivals.js';
import { BULK_EVENTS_MAX, idIn, placeOf, resourceNamed } from './reporting.js';

/** A message in a queue. */
interface Held {
  readonly queue: Queue;
  readonly slot: number;
}

/** Reports that a message leaves its queue. Call it while the slot is in use. */
export function reportLeaving(
  core: CoreContext,
  { queue, slot }: Held,
  event: MessageEventKind,
  details: EventDetails,
): void {
  const place = placeOf(core, queue);
  if (place === undefined) return;
  const subject = { resource: place.resource, messageId: idIn(core, place, slot) ?? '', queueSlot: slot };
  core.events.report({ event, at: core.clock.now(), ...subject, ...details });
}

/** The provenance of the copies of a message that leaves a queue. `held` is its slot or the message itself. */
export function provenanceFrom(
  core: CoreContext,
  queue: Queue,
  held: number | StoredMessage,
): Provenance | undefined {
  const place = placeOf(core, queue);
  if (place === undefined) return undefined;
  const parentId = typeof held === 'number' ? idIn(core, place, held) : place.view.idOf(held);
  return { source: place.resource, parentId };
}

export function reportTtlEnded(core: CoreContext, held: Held): void {
  const { table } = core.queues;
  const ageMs = (table.extras.get(held.slot)?.expiresAt ?? 0) - table.enqueuedAt(held.slot);
  reportLeaving(core, held, 'expired', {
    reason: `its TTL ended ${Math.max(ageMs, 0)} ms after it was enqueued`,
  });
}

export function reportRetentionEnded(core: CoreContext, held: Held): void {
  const seconds = held.queue.groupedQueue.settings.retentionMs / 1000;
  reportLeaving(core, held, 'expired', { reason: `it is older than the retention period of ${seconds} s` });
}

function fullReason({ maxLength, maxLengthBytes }: QueueSettings): string {
  const limits = [
    ...(maxLength === 0 ? [] : [`max-length ${Math.max(maxLength, 0)}`]),
    ...(maxLengthBytes === 0 ? [] : [`max-length-bytes ${Math.max(maxLengthBytes, 0)}`]),
  ];
  return `the queue is full (${limits.join(', ')})`;
}

function causeOf(core: CoreContext, { queue, slot }: Held, reason: DeadLetterReason): string {
  switch (reason) {
    case 'expired':
      return 'its TTL ended';
    case 'rejected':
      return 'the consumer rejected it';
    case 'overflow':
      return `${fullReason(queue.groupedQueue.settings)} and it was the oldest message`;
    case 'max-receives': {
      const count = core.queues.table.receives(slot);
      const term = placeOf(core, queue)?.view.deliveryLimitTerm ?? '';
      return `it reached ${term} after ${count} ${count === 1 ? 'delivery' : 'deliveries'}`;
    }
  }
}

/** Reports a dead letter once for each target. With none, it is dropped, and `whyNowhere` completes the reason. */
export function reportDeadLetter(
  core: CoreContext,
  held: Held,
  reason: DeadLetterReason,
  {
    targets,
    whyNowhere,
  }: { readonly targets: readonly ChannelName[]; readonly whyNowhere?: string | undefined },
): void {
  const cause = causeOf(core, held, reason);
  const attempt = core.queues.table.receives(held.slot);
  if (targets.length === 0)
    reportLeaving(core, held, 'dropped', { reason: `${cause}, and ${whyNowhere ?? ''}`, attempt });
  for (const target of targets)
    reportLeaving(core, held, 'dead-lettered', {
      reason: cause,
      attempt,
      target: resourceNamed(core, target),
    });
}

/** Reports a dead letter that stays in its queue until a target can take it. */
export function reportHeld(core: CoreContext, held: Held, reason: DeadLetterReason, why: string): void {
  reportLeaving(core, held, 'dead-lettered', {
    reason: `${causeOf(core, held, reason)}; it waits in this queue, because ${why}`,
    attempt: core.queues.table.receives(held.slot),
  });
}

/** Reports a message that a full queue refuses. `targets` get it as a dead letter. */
export function reportRefused(
  core: CoreContext,
  queue: Queue,
  { message, provenance }: { readonly message: StoredMessage; readonly provenance: Provenance | undefined },
  targets: readonly { readonly channel: ChannelName }[],
): void {
  const place = placeOf(core, queue);
  if (place === undefined) return;
  const arrival = storedArrival(core, message, place, provenance);
  for (const target of targets.length === 0 ? [undefined] : targets) {
    const event = firstEvent(target === undefined ? 'dropped' : 'dead-lettered', arrival);
    event.reason = `${fullReason(queue.groupedQueue.settings)} and refuses new messages`;
    event.target = target && resourceNamed(core, target.channel);
    core.events.emit(event);
  }
}

/** Like `reportRefused`, for a message that no event has named yet: a client may have sent it. One without an id cannot be traced. */
export function reportSendRefused(...[core, queue, sent, targets]: Parameters<typeof reportRefused>): void {
  const { message, provenance } = sent;
  const place = placeOf(core, queue);
  if (place === undefined || provenance?.source !== undefined) {
    reportRefused(core, queue, sent, targets);
    return;
  }
  if (!message.hasOwnId) return;
  const arrival = storedArrival(core, message, place, provenance);
  reportPublished(core, arrival, message.clientId);
  const { publication } = arrival;
  reportRefused(core, queue, { message, provenance: { ...provenance, publication } }, targets);
}

/**
 * Runs `remove`, which takes many messages out of a queue, and reports them. Messages beyond `BULK_EVENTS_MAX`, and those that are not
 * tracked, share one event without an id.
 */
export function reportRemoval(
  core: CoreContext,
  groupedQueue: GroupedQueue,
  {
    event,
    reason,
    client,
  }: { readonly event: MessageEventKind; readonly reason: string; readonly client?: string | undefined },
  remove: () => void,
): void {
  const { tracked, table } = core.queues;
  const listed: { readonly messageId: string; readonly queueSlot: number }[] = [];
  const before = table.used;
  tracked.onRelease = ({ id }, queueSlot) => {
    if (id !== '' && listed.push({ messageId: id, queueSlot }) === BULK_EVENTS_MAX)
      tracked.onRelease = undefined;
  };
  try {
    remove();
  } finally {
    tracked.onRelease = undefined;
  }
  const resource = placeOf(core, groupedQueue.base)?.resource;
  if (resource === undefined) return;
  const shared = { event, at: core.clock.now(), resource, client };
  for (const message of listed) core.events.report({ ...shared, ...message, reason });
  const rest = before - table.used - listed.length;
  if (rest > 0)
    core.events.report({
      ...shared,
      messageId: '',
      reason: `${reason}; messages not listed singly: ${rest}`,
    });
}
