import type { NatsConnection } from '@nats-io/transport-node';
import type { Random } from './random.js';
import type { SimulatedTime } from './simulated-time.js';

type Listener = (error: null, message: { readonly subject: string; readonly data: Uint8Array }) => void;

/** Core NATS in virtual time: in order between two connections, late by chance, and lost without a word. */
export class SimulatedSubjects {
  /** Share of the messages that are lost. */
  lost = 0;
  /** The most that was on its way to one subscriber: a server cuts off whom too much waits for. */
  pendingBytesMax = 0;
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #delayMsMax: number;
  readonly #subscribers: { readonly prefix: string; readonly listener: Listener; pendingBytes: number }[] =
    [];

  constructor(time: SimulatedTime, random: Random, delayMsMax: number) {
    this.#time = time;
    this.#random = random;
    this.#delayMsMax = delayMsMax;
  }

  /** As much of a connection as the bus uses; subjects that are subscribed to end in `>`. */
  connect(): NatsConnection {
    let lastAt = 0;
    const connection = {
      info: { max_payload: 64 * 1024 },
      subscribe: (subject: string, { callback }: { readonly callback: Listener }) => {
        const subscriber = { prefix: subject.slice(0, -1), listener: callback, pendingBytes: 0 };
        this.#subscribers.push(subscriber);
        return { unsubscribe: () => this.#subscribers.splice(this.#subscribers.indexOf(subscriber), 1) };
      },
      publish: (subject: string, data: Uint8Array) => {
        lastAt = Math.max(lastAt, this.#time.now + 1 + this.#random.below(this.#delayMsMax));
        this.#carry(subject, data, lastAt);
      },
      flush: () => new Promise<void>((resolve) => this.#time.after(1, resolve)),
      status: () => [],
    };
    return connection as unknown as NatsConnection;
  }

  #carry(subject: string, data: Uint8Array, arrivesAt: number): void {
    const to = this.#subscribers.find(({ prefix }) => subject.startsWith(prefix));
    if (to === undefined || this.#random.chance(this.lost)) return;
    to.pendingBytes += data.length;
    this.pendingBytesMax = Math.max(this.pendingBytesMax, to.pendingBytes);
    this.#time.at(arrivesAt, () => {
      to.pendingBytes -= data.length;
      to.listener(null, { subject, data });
    });
  }
}
