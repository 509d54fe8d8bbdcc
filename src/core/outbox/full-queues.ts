import { isInternalSubscriptionName } from '../channel-name.ts';
import { BrokerError } from '../errors.ts';
import type { MessageView } from '../message-codec.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { Envelope } from './outbox-messages.ts';

/** Whether a queue takes a message that was sent in another partition. An internal subscription takes all that was confirmed. */
export function takesSent(admitted: AdmittedBatch, queue: Queue, message: MessageView): boolean {
  return (
    isInternalSubscriptionName(queue.groupedQueue.base.name) || admitted.hasRoom(queue, message, undefined)
  );
}

export interface Candidate {
  readonly number: number;
  readonly queue: Queue;
  readonly message: MessageView;
  readonly sender: Envelope['sender'];
}

/** At the target: throws `queue-full` if a message whose sender still waits does not fit into its queue. See `Senders`. */
export function requireRoom(admitted: AdmittedBatch, candidates: readonly Candidate[]): void {
  const refused: number[] = [];
  for (const { number, queue, message, sender } of candidates)
    if (sender !== 'refused' && !takesSent(admitted, queue, message) && sender === 'waits')
      refused.push(number);
  if (refused.length === 0) return;
  throw new BrokerError('limit', 'A queue has no room for forwarded messages', {
    errorCode: 'queue-full',
    detail: refused.join(),
  });
}
