import { refusedCopyReason, type DropReason } from '../../drop-reasons.ts';
import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage, Provenance, StoredMessage } from '../../message.ts';
import { newEvent, type EventDraft, type EventPlace, type MessageContent } from '../../ports/observer.ts';
import type { SendOutcome } from '../../queue-types.ts';
import { Acceptance } from '../enqueue/acceptance.ts';
import type { Queue } from '../state/queue.ts';
import { messageIn, placeNamed, placeOf, Sent } from './reporting.ts';
import { storedContentOf } from './stored-content.ts';

/** A message that reaches a queue or log. */
export interface Enqueue {
  readonly at: number;
  readonly place: EventPlace;
  readonly id: string;
  readonly provenance: Provenance | undefined;
  readonly content: (() => MessageContent) | undefined;
  readonly reason?: string | undefined;
  /** Set by `reportPublished`, for the events that follow. */
  publication?: number | undefined;
}

export function enqueueOf(sent: Sent, place: EventPlace, at: number): Enqueue {
  const { provenance } = sent.message;
  return {
    at,
    place,
    id: sent.idAt(place),
    provenance,
    content: sent.contentAt(place),
    publication: undefined,
  };
}

/** The first event of a message in a place, which links it to what it is a copy of. */
export function firstEvent(
  kind: EventDraft['event'],
  { at, place, id, provenance, content, publication }: Enqueue,
): EventDraft {
  const event = newEvent(kind, at, place.resource, id);
  event.resourceKind = place.resourceKind;
  if (provenance !== undefined) {
    if (provenance.parentId !== id) event.parentId = provenance.parentId;
    event.source = provenance.source;
    event.consumer = provenance.consumer;
    event.isSideCopy = provenance.isSideCopy;
    event.traceContext = provenance.traceContext;
  }
  event.publication = publication ?? provenance?.publication;
  event.content = content;
  return event;
}

export function reportPublished(core: CoreContext, enqueue: Enqueue, client: string | undefined): void {
  enqueue.publication = core.events.nextPublication();
  const event = firstEvent('published', enqueue);
  if (client !== '') event.client = client;
  core.events.emit(event);
}

/** Traces a drop that is counted where it is decided. */
export function reportNotEnqueued(
  core: CoreContext,
  enqueue: Enqueue,
  dropReason: DropReason,
  reason: string,
): void {
  core.events.traceCountedDrop(dropReason, { ...firstEvent('enqueued', enqueue), reason });
}

/** Reports a pending message as it enters its queue, and tracks it from then on. */
export function reportEnqueued(core: CoreContext, enqueue: Enqueue, queue: Queue, slot: number): void {
  if (queue.deleted) {
    reportNotEnqueued(core, enqueue, 'deleted', 'the queue was deleted');
    return;
  }
  const { table, tracked } = core.queues;
  tracked.trackWaiting(slot, enqueue.id);
  const event = firstEvent('enqueued', enqueue);
  const delayedTo = table.extras.size > 0 ? (table.extras.get(slot)?.delayedTo ?? 0) : 0;
  event.reason = enqueue.reason;
  event.queueSlot = slot;
  const { isInternalSubscription, view, resource } = enqueue.place;
  event.transit = isInternalSubscription ? 'internal' : view.transitOf?.(resource);
  if (delayedTo > 0) event.delayMs = delayedTo - table.enqueuedAt(slot);
  core.events.emit(event);
}

export function duplicateReason(dedupId: string | undefined, firstId: string): string {
  return `duplicate of message ${firstId}, which had the same deduplication id ${JSON.stringify(dedupId)}`;
}

/** Reports the messages of a send. An outbox message is reported by the partition that receives it. */
export function reportSent(
  core: CoreContext,
  messages: readonly OutgoingMessage[],
  outcomes: readonly SendOutcome[],
): void {
  const at = core.clock.now();
  for (let i = 0; i < messages.length; i++) {
    const message = messages[i] as OutgoingMessage;
    const outcome = outcomes[i] as SendOutcome;
    if (!(outcome instanceof Acceptance)) {
      reportNotStored(core, message, outcome);
      continue;
    }
    const place = placeOf(core, outcome.queue);
    if (place === undefined) continue;
    const enqueue = enqueueOf(new Sent(core, message, outcome.id), place, at);
    if (message.provenance?.source === undefined) reportPublished(core, enqueue, message.clientId);
    reportEnqueued(core, enqueue, outcome.queue, outcome.slot);
  }
}

/**
 * Reports a message that was not stored, if it is a duplicate or a refused copy. Other refusals need no event here, because
 * the sender gets the error.
 */
function reportNotStored(core: CoreContext, message: OutgoingMessage, outcome: SendOutcome): void {
  const isCopy = message.provenance?.source !== undefined;
  // A full queue has reported its refusal.
  if (!outcome.ok && (!isCopy || outcome.error.kind === 'limit' || message.provenance.isKept === true))
    return;
  const place = placeNamed(core, outcome.ok ? outcome.channel : message.channel);
  // The publisher of a duplicate gets the id of the first message.
  const id = outcome.ok && !isCopy ? outcome.id : message.id;
  if (place === undefined || id === undefined) return;
  const enqueue = { ...enqueueOf(new Sent(core, message, id), place, core.clock.now()), id };
  if (!isCopy) reportPublished(core, enqueue, message.clientId);
  if (outcome.ok) reportNotEnqueued(core, enqueue, 'duplicate', duplicateReason(message.dedupId, outcome.id));
  // Trace the refused copy without counting a drop. The connector counts drops, because only the connector knows whether the
  // copy has somewhere else to go.
  else
    reportNotEnqueued(
      core,
      enqueue,
      refusedCopyReason(outcome.error),
      `the queue refused it: ${outcome.error.message}`,
    );
}

/** Notes where the pending message in a slot comes from, for `reportArrived`. */
export function expectCopy(core: CoreContext, slot: number, from: Provenance | undefined): void {
  if (from !== undefined) core.queues.tracked.track(slot, from.parentId ?? '').source = from.source;
}

/** Reports a message that `expectCopy` announced, as it enters its queue. */
export function reportArrived(core: CoreContext, queue: Queue, slot: number, reason?: string): void {
  const tracked = core.queues.tracked.at(slot);
  const place = placeOf(core, queue);
  if (tracked?.source === undefined || place === undefined) return;
  const provenance = { source: tracked.source, parentId: tracked.id === '' ? undefined : tracked.id };
  const message = messageIn(core, slot);
  const enqueue =
    message === undefined
      ? { at: core.clock.now(), place, id: tracked.id, provenance, content: undefined }
      : storedEnqueue(core, message, place, provenance);
  reportEnqueued(core, { ...enqueue, reason }, queue, slot);
}

export function storedEnqueue(
  core: CoreContext,
  message: StoredMessage,
  place: EventPlace,
  provenance: Provenance | undefined,
): Enqueue {
  const { view } = place;
  const content = (): MessageContent => storedContentOf(core.translators, view, message);
  return { at: core.clock.now(), place, id: view.idOf(message), provenance, content };
}
