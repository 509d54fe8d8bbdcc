import type { CoreContext } from '../../core-context.js';
import type { MessagePolicy, OutgoingMessage } from '../../message.js';
import type { EnqueueRecord } from '../../records/records.js';
import { endOfLife } from '../state/bounds.js';
import { levelOf, REQUEUED_LEVEL } from '../state/priority-levels.js';
import type { Queue } from '../state/grouped-queue.js';

/** An enqueue record that is reused for each message of a batch. */
export type MutableEnqueueRecord = { -readonly [K in keyof EnqueueRecord]: EnqueueRecord[K] };

export function blankEnqueueRecord(): MutableEnqueueRecord {
  return {
    queue: 0,
    sequence: 0,
    enqueuedAt: 0,
    expiresAt: 0,
    delayedTo: 0,
    priority: 0,
    maxReceiveCount: 0,
    maxReceiveQueue: '',
    dedupId: '',
    reRoutedFrom: '',
  };
}

/** How long a message that is enqueued now waits. */
export function delayAt(policy: MessagePolicy | undefined, now: number): number {
  return policy?.dueAt === undefined ? (policy?.delayMs ?? 0) : Math.max(0, policy.dueAt - now);
}

/** Fills the record with the next sequence, and with times from the message's policy and queue settings. */
export function fillEnqueueRecord(
  a: MutableEnqueueRecord,
  queue: Queue,
  message: OutgoingMessage,
  now: number,
): void {
  const { groupedQueue } = queue;
  const { settings } = groupedQueue;
  const policy = message.policy;
  const asked = delayAt(policy, now);
  const delayMs = asked > 0 && queue.isOrdered ? Math.min(asked, settings.orderedDelayMsMax ?? asked) : asked;
  const isCounted = delayMs > 0 && policy?.dueAt !== undefined && settings.ordering?.countsDelayed === true;
  a.queue = queue.id;
  a.sequence = groupedQueue.nextSequence++;
  a.enqueuedAt = now;
  a.expiresAt = endOfLife(isCounted ? now : now + delayMs, policy?.expirationMs, settings.messageTtlMs);
  a.delayedTo = delayMs > 0 ? now + delayMs : 0;
  a.priority = isCounted ? REQUEUED_LEVEL : levelOf(settings, message.priority);
  a.maxReceiveCount = policy?.maxReceiveCount ?? 0;
  a.maxReceiveQueue = policy?.maxReceiveQueue ?? '';
  a.dedupId = settings.dedupWindowMs > 0 ? (message.dedupId ?? '') : '';
  a.reRoutedFrom = message.past?.reRoutedFrom ?? '';
}

export function newEnqueueRecord(queue: Queue, message: OutgoingMessage, now: number): MutableEnqueueRecord {
  const enqueued = blankEnqueueRecord();
  fillEnqueueRecord(enqueued, queue, message, now);
  return enqueued;
}

/** Stores the rarely used fields, which have no column in the message table. */
export function setExtras(core: Pick<CoreContext, 'queues'>, slot: number, a: EnqueueRecord): void {
  if (a.expiresAt === 0 && a.delayedTo === 0 && a.maxReceiveCount === 0 && a.reRoutedFrom === '') return;
  const extras = core.queues.table.extrasOf(slot);
  extras.expiresAt = a.expiresAt;
  extras.delayedTo = a.delayedTo;
  extras.maxReceiveCount = a.maxReceiveCount;
  extras.maxReceiveQueue = a.maxReceiveQueue;
  extras.reRoutedFrom = a.reRoutedFrom;
}
