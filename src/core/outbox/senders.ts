// Only a queue's own partition knows whether it is full or deleted, and only the sender's partition knows whether the sender can still be
// refused. So the target returns such a batch, the source refuses the senders that still wait, and sends the batch again.
import { BrokerError } from '../errors.ts';
import type { Envelope } from './outbox-messages.ts';

export type Refusal = 'queue-full' | 'queue-deleted';

interface Sender {
  readonly state: Exclude<Envelope['sender'], 'refused' | undefined>;
  readonly refuse: (refusal: Refusal) => void;
  /** Called once after the refusals of one batch. */
  readonly onRefused: () => void;
}

/** At the source: the senders of one outbox's messages that have not been answered yet, by the message's number. */
export class Senders {
  readonly #waiting = new Map<number, Sender>();
  readonly #refused = new Set<number>();

  /**
   * Registers a waiting sender. Returns the function to call when the sender is answered, after which the message can no
   * longer be refused.
   */
  wait(number: number, sender: Sender): () => void {
    this.#waiting.set(number, sender);
    return () => void this.#waiting.delete(number);
  }

  /** Adds the state of its sender to a message's envelope, without parsing that. */
  envelopeOf(number: number, envelope: string): string {
    const state = this.#refused.has(number) ? 'refused' : this.#waiting.get(number)?.state;
    return state === undefined ? envelope : `${envelope.slice(0, -1)},"sender":"${state}"}`;
  }

  /** Refuses the waiting senders that the target's error names. Returns false for any other error. */
  refuse(error: unknown): boolean {
    if (!(error instanceof BrokerError)) return false;
    const { errorCode, detail = '' } = error;
    if (errorCode !== 'queue-full' && errorCode !== 'queue-deleted') return false;
    const told = new Set<() => void>();
    for (const number of detail.split(',').map(Number)) {
      const sender = this.#waiting.get(number);
      if (sender === undefined) continue;
      this.#refused.add(number);
      sender.refuse(errorCode);
      told.add(sender.onRefused);
    }
    for (const onRefused of told) onRefused();
    return true;
  }

  delivered(upTo: number): void {
    for (const number of this.#refused) if (number <= upTo) this.#refused.delete(number);
  }
}
