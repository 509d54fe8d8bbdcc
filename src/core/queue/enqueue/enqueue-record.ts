import type { CoreContext } from '../../core-context.ts';
import type { OutgoingMessage } from '../../message.ts';
import type { EnqueueRecord } from '../../records/records.ts';
import type { Queue } from '../state/queue.ts';
import { arrivalTerms, type ArrivalRequest } from './arrival-terms.ts';
import type { Handling } from './outbox-port.ts';

export function blankEnqueueRecord(): EnqueueRecord {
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

/** Makes the records of new messages without an object for each. A record is valid only until the next one is made. */
export class ReusedRecord {
  readonly #record: { -readonly [K in keyof EnqueueRecord]: EnqueueRecord[K] } = blankEnqueueRecord();

  /** Takes the queue's next sequence. */
  next(
    queue: Queue,
    message: ArrivalRequest & Pick<OutgoingMessage, 'dedupId' | 'past'>,
    now: number,
  ): EnqueueRecord {
    const { groupedQueue } = queue;
    const terms = arrivalTerms(queue, message, now, undefined);
    const record = this.#record;
    record.queue = queue.id;
    record.sequence = groupedQueue.nextSequence++;
    record.enqueuedAt = now;
    record.expiresAt = terms.expiresAt;
    record.delayedTo = terms.delayedTo;
    record.priority = terms.priority;
    record.maxReceiveCount = terms.maxReceiveCount;
    record.maxReceiveQueue = terms.maxReceiveQueue;
    record.dedupId = storedDedupId(queue, message.dedupId);
    record.reRoutedFrom = message.past?.reRoutedFrom ?? '';
    return record;
  }
}

/** The record of a message that comes from another queue or partition. Takes the queue's next sequence. */
export function newEnqueueRecord(queue: Queue, handling: Handling, now: number): EnqueueRecord {
  const terms = arrivalTerms(queue, handling, now, handling);
  return {
    queue: queue.id,
    sequence: queue.groupedQueue.nextSequence++,
    enqueuedAt: handling.enqueuedAt ?? now,
    expiresAt: terms.expiresAt,
    delayedTo: terms.delayedTo,
    priority: terms.priority,
    maxReceiveCount: terms.maxReceiveCount,
    maxReceiveQueue: terms.maxReceiveQueue,
    dedupId: storedDedupId(queue, handling.dedupId),
    reRoutedFrom: handling.reRoutedFrom ?? '',
  };
}

function storedDedupId({ groupedQueue }: Queue, dedupId: string | undefined): string {
  return groupedQueue.settings.dedupWindowMs > 0 ? (dedupId ?? '') : '';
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
