import type { WireAttach, WireClient, WireFrame } from '../../test/support/protocol-helpers/amqp10-wire.ts';
import { BODY_BYTES, readSequence, writeSequence } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { waitUntil } from './job.ts';

/** The windows of the AMQP 0-9-1 load. */
const UNCONFIRMED_MAX = 1000;
const PREFETCH = 500;
const HANDLE = 0;

/** What differs between the dialects. */
export interface Habits {
  /** The message to send, whose body is its last bytes. */
  messageOf(sequence: number): Buffer;
  readonly receiver: Omit<WireAttach, 'handle' | 'address'>;
  /** The frame that completes a delivery and asks for a confirmation. Absent: deliveries are settled, and count at once. */
  readonly completionOf?: (deliveryId: number) => Buffer;
}

/** One sending and one receiving connection. Each message is its own transfer. */
export class Exercise {
  readonly ledger = new Ledger();
  completed = 0;
  failure: string | undefined;
  readonly #sender: WireClient;
  readonly #receiver: WireClient;
  readonly #habits: Habits;
  /** The number of messages that the server's credit allows in all. */
  #sendsAllowed = 0;
  #sendsUntil = 0;
  #creditedAt = 0;

  constructor(sender: WireClient, receiver: WireClient, habits: Habits) {
    this.#habits = habits;
    this.#sender = sender;
    this.#receiver = receiver;
  }

  async attach(address: string): Promise<void> {
    await this.#sender.attach({ handle: HANDLE, role: 'sender', address });
    this.#onSenderFrame(await this.#sender.next('flow'));
    await this.#receiver.attach({ handle: HANDLE, address, ...this.#habits.receiver });
    this.#sender.onFrame = (frame) => this.#onSenderFrame(frame);
    this.#receiver.onFrame = (frame) => this.#onReceiverFrame(frame);
    this.#receiver.credit(HANDLE, PREFETCH);
  }

  /** Resolves with whether every message was completed in time. */
  async run(seconds: number, drainSecondsMax: number): Promise<boolean> {
    this.#sendsUntil = performance.now() + seconds * 1000;
    this.#send();
    const isOver = (): boolean => performance.now() > this.#sendsUntil && this.completed >= this.ledger.sent;
    return waitUntil(() => this.failure !== undefined || isOver(), seconds + drainSecondsMax);
  }

  #send(): void {
    const { ledger } = this;
    if (performance.now() > this.#sendsUntil) return;
    while (ledger.sent < Math.min(this.#sendsAllowed, ledger.confirmed + UNCONFIRMED_MAX)) {
      const sequence = ledger.send();
      const message = this.#habits.messageOf(sequence);
      writeSequence(message, message.length - BODY_BYTES, sequence);
      this.#sender.send(HANDLE, message);
    }
  }

  #onSenderFrame(frame: WireFrame): void {
    if (frame.name === 'flow') {
      const { link } = frame.flow;
      if (link !== undefined) this.#sendsAllowed = (link.deliveryCount ?? 0) + (link.credit ?? 0);
    } else {
      // Delivery ids count from 0 in the order of sending, as the sequence numbers do.
      const [first, count] = this.#acceptedIn(frame);
      for (let i = 0; i < count; i++) this.ledger.confirm(first + i);
    }
    this.#send();
  }

  #onReceiverFrame(frame: WireFrame): void {
    if (frame.name !== 'transfer') {
      this.completed += this.#acceptedIn(frame)[1];
      return;
    }
    const { deliveryId = 0, payload } = frame.transfer;
    this.ledger.receive(readSequence(payload, payload.length - BODY_BYTES));
    const { completionOf } = this.#habits;
    if (completionOf === undefined) {
      this.#receiver.settle(deliveryId);
      this.completed++;
    } else this.#receiver.raw(completionOf(deliveryId));
    if (deliveryId - this.#creditedAt < PREFETCH / 5) return;
    this.#creditedAt = deliveryId;
    this.#receiver.credit(HANDLE, PREFETCH);
  }

  #acceptedIn(frame: WireFrame): readonly [first: number, count: number] {
    if (frame.name === 'detach' || frame.name === 'close')
      this.failure ??= JSON.stringify(frame.error ?? frame.name);
    if (frame.name !== 'disposition') return [0, 0];
    const { first, last, state } = frame.disposition;
    if (state?.kind !== 'accepted') this.failure ??= `the server answered ${JSON.stringify(state)}`;
    return [first, last - first + 1];
  }
}
