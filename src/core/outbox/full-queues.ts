// Only a queue's own partition knows whether it is full, and only the sender's partition knows whether the sender can still be refused.
// So the target returns a batch that does not fit, the source refuses the senders that still wait, and sends the batch again.
import { isTapName } from '../channel-name.js';
import { BrokerError } from '../errors.js';
import { exceeds } from '../queue/state/bounds.js';
import type { Queue } from '../queue/state/grouped-queue.js';
import { unsealed, type Envelope } from './outbox-messages.js';

/** Whether a queue refuses further messages. A tap takes all that was confirmed. */
export function isFull(
  { groupedQueue: { settings, base } }: Queue,
  bodyBytes: number,
  messages = 1,
): boolean {
  return (
    settings.overflow !== 'drop-head' &&
    (exceeds(settings.maxLength, base.ready + base.arriving + messages) ||
      exceeds(settings.maxLengthBytes, base.readyBytes + base.arrivingBytes + bodyBytes)) &&
    !isTapName(base.name)
  );
}

export interface Candidate {
  readonly number: number;
  readonly queue: Queue;
  readonly bodyBytes: number;
  readonly sender: Envelope['sender'];
}

/** At the target: throws `queue-full` if a message whose sender still waits does not fit into its queue. */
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

/** At the source: the senders of one outbox's messages that a full queue may refuse, by the message's number. */
export class Senders {
  readonly #waiting = new Map<number, () => void>();
  readonly #refused = new Set<number>();

  /** Returns the function to call when the sender is answered. From then on the queue must take the message. */
  wait(number: number, refuse: () => void): () => void {
    this.#waiting.set(number, refuse);
    return () => void this.#waiting.delete(number);
  }

  /** Adds the state of its sender to a message's envelope. */
  envelopeOf(number: number, envelope: string): string {
    if (!this.#refused.has(number) && !this.#waiting.has(number)) return envelope;
    const sender = this.#refused.has(number) ? 'refused' : 'waits';
    return JSON.stringify({ ...unsealed(envelope), sender } satisfies Envelope);
  }

  /** Refuses the waiting senders that the target's error names. Returns false for any other error. */
  refuse(error: unknown): boolean {
    if (!(error instanceof BrokerError) || error.errorCode !== 'queue-full') return false;
    for (const number of (error.detail ?? '').split(',').map(Number)) {
      const refuse = this.#waiting.get(number);
      if (refuse === undefined) continue;
      this.#refused.add(number);
      refuse();
    }
    return true;
  }

  delivered(upTo: number): void {
    for (const number of this.#refused) if (number <= upTo) this.#refused.delete(number);
  }
}
