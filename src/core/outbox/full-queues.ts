import { isInternalSubscriptionName } from '../channel-name.js';
import { BrokerError } from '../errors.js';
import { exceeds } from '../queue/state/bounds.js';
import type { Queue } from '../queue/state/grouped-queue.js';
import type { Envelope } from './outbox-messages.js';

/** Whether a queue refuses further messages. An internal subscription takes all that was confirmed. */
export function isFull(
  { groupedQueue: { settings, base, limited } }: Queue,
  bodyBytes: number,
  messages = 1,
): boolean {
  return (
    settings.overflow !== 'drop-head' &&
    (exceeds(settings.maxLength, limited.ready + base.arriving + messages) ||
      exceeds(settings.maxLengthBytes, limited.readyBytes + base.arrivingBytes + bodyBytes)) &&
    !isInternalSubscriptionName(base.name)
  );
}

export interface Candidate {
  readonly number: number;
  readonly queue: Queue;
  readonly bodyBytes: number;
  readonly sender: Envelope['sender'];
}

/** At the target: throws `queue-full` if a message whose sender still waits does not fit into its queue. See `Senders`. */
export function requireRoom(candidates: readonly Candidate[]): void {
  const taken = new Map<Queue, { readonly messages: number; readonly bytes: number }>();
  const refused: number[] = [];
  for (const { number, queue, bodyBytes, sender } of candidates) {
    const { base } = queue.groupedQueue;
    const messages = (taken.get(base)?.messages ?? 0) + 1;
    const bytes = (taken.get(base)?.bytes ?? 0) + bodyBytes;
    if (sender === 'waits' && isFull(queue, bytes, messages)) refused.push(number);
    else if (sender !== 'refused') taken.set(base, { messages, bytes });
  }
  if (refused.length === 0) return;
  throw new BrokerError('limit', 'A queue has no room for forwarded messages', {
    errorCode: 'queue-full',
    detail: refused.join(),
  });
}
