import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type { Provenance, StoredMessage } from '../../message.ts';
import type { EventDetails, PlainEventKind } from '../../ports/observer.ts';
import type { DeadLetterReason, QueueSettings } from '../../queue-types.ts';
import type { Queue } from '../state/queue.ts';
import { firstEvent, reportNotEnqueued, reportPublished, storedEnqueue } from './enqueues.ts';
import { reportDrop } from './drops.ts';
import { idIn, placeOf, resourceNamed } from './reporting.ts';

/** A message in a queue. */
interface Held {
  readonly queue: Queue;
  readonly slot: number;
}

/** Reports that a message leaves its queue. Call it while the slot is in use. */
export function reportLeaving(
  core: CoreContext,
  { queue, slot }: Held,
  event: PlainEventKind,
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

function ttlDetails({ queues: { table } }: CoreContext, { slot }: Held): EventDetails {
  const ageMs = (table.extras.get(slot)?.expiresAt ?? 0) - table.enqueuedAt(slot);
  return { reason: `its TTL ended ${Math.max(ageMs, 0)} ms after it was enqueued` };
}

/** For a message that goes on to a dead-letter target. */
export function reportTtlEnded(core: CoreContext, held: Held): void {
  reportLeaving(core, held, 'expired', ttlDetails(core, held));
}

const DROP_WITHOUT_TARGET = {
  expired: 'expired',
  rejected: 'rejected',
  overflow: 'overflow',
  'max-receives': 'delivery-limit',
} as const;

/** Call it whether or not events are observed. */
export function reportDropWithoutTarget(core: CoreContext, held: Held, reason: DeadLetterReason): void {
  reportDrop(core, held, DROP_WITHOUT_TARGET[reason], () =>
    reason === 'expired'
      ? ttlDetails(core, held)
      : lostDeadLetter(core, held, reason, 'the queue has no dead-letter target'),
  );
}

/** The details of a dead letter that has nowhere to go. */
export function lostDeadLetter(
  core: CoreContext,
  held: Held,
  reason: DeadLetterReason,
  why: string,
): EventDetails {
  return {
    reason: `${causeOf(core, held, reason)}, and ${why}`,
    attempt: core.queues.table.receives(held.slot),
  };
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

/** Reports a dead letter once for each target. */
export function reportDeadLetter(
  core: CoreContext,
  held: Held,
  reason: DeadLetterReason,
  targets: readonly ChannelName[],
): void {
  const cause = causeOf(core, held, reason);
  const attempt = core.queues.table.receives(held.slot);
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
  const enqueue = storedEnqueue(core, message, place, provenance);
  const reason = `${fullReason(queue.groupedQueue.settings)} and refuses new messages`;
  if (targets.length === 0) reportNotEnqueued(core, enqueue, 'queue-full', reason);
  for (const target of targets) {
    const event = firstEvent('dead-lettered', enqueue);
    event.reason = reason;
    event.target = resourceNamed(core, target.channel);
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
  const enqueue = storedEnqueue(core, message, place, provenance);
  reportPublished(core, enqueue, message.clientId);
  const { publication } = enqueue;
  reportRefused(core, queue, { message, provenance: { ...provenance, publication } }, targets);
}
