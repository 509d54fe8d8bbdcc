import type { NatsConnection } from '@nats-io/transport-node';
import type { Random } from './random.js';
import { ProcessClock, type SimulatedTime } from './simulated-time.js';

const SLOW_MS_MAX = 300;
const NO_RESPONDERS = { code: 503 };

interface Message {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers?: typeof NO_RESPONDERS;
}

/** The process at one end of a connection. */
export interface Client {
  readonly name: string;
  readonly clock: ProcessClock;
  /** Nothing comes through, in either direction. */
  readonly isSevered: boolean;
}

interface Subscriber {
  readonly prefix: string;
  readonly client: Client;
  readonly listener: (error: null, message: Message) => void;
  pendingBytes: number;
  /** When the last message of each publisher comes. */
  readonly lastAt: Map<Client, number>;
}

/** Core NATS in virtual time: in order between two connections, late by chance, and lost without a word. */
export class SimulatedSubjects {
  /** Share of the messages that are lost, and of those that take long and hold up what is behind them. */
  lost = 0;
  slow = 0;
  /** The most that was on its way to one subscriber: a server cuts off whom too much waits for. */
  pendingBytesMax = 0;
  /** By then all has come that was published so far. */
  lastArrivalAt = 0;
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #delayMsMax: number;
  readonly #subscribers: Subscriber[] = [];
  readonly #severed = new Set<string>();
  readonly #disconnects = new Map<Client, () => void>();

  constructor(time: SimulatedTime, random: Random, delayMsMax: number) {
    this.#time = time;
    this.#random = random;
    this.#delayMsMax = delayMsMax;
  }

  /** As when the route between their servers is down: neither is told. */
  sever(one: string, other: string): void {
    this.#severed.add(`${one} ${other}`).add(`${other} ${one}`);
  }

  /** Nothing is lost from one to the other, and nothing comes for so long. */
  holdUp(from: Client, to: Client, ms: number): void {
    for (const { client, lastAt } of this.#subscribers)
      if (client === to) lastAt.set(from, Math.max(lastAt.get(from) ?? 0, this.#time.now + ms));
  }

  heal(): void {
    this.#severed.clear();
  }

  /** The client's latest connection notices that it broke. */
  disconnect(client: Client): void {
    client.clock.input(() => this.#disconnects.get(client)?.());
  }

  /** As much of a connection as the bus uses; subjects that are subscribed to end in `>`. */
  connect(
    client: Client = { name: '', clock: new ProcessClock(this.#time), isSevered: false },
  ): NatsConnection {
    const disconnects = this.#disconnects;
    const connection = {
      info: { max_payload: 64 * 1024 },
      subscribe: (subject: string, { callback }: { readonly callback: Subscriber['listener'] }) => {
        const prefix = subject.slice(0, -1);
        const subscriber = { prefix, client, listener: callback, pendingBytes: 0, lastAt: new Map() };
        this.#subscribers.push(subscriber);
        return { unsubscribe: () => this.#subscribers.splice(this.#subscribers.indexOf(subscriber), 1) };
      },
      publish: (subject: string, data: Uint8Array, { reply }: { readonly reply?: string } = {}) => {
        if (client.isSevered || client.clock.ended) return;
        if (this.#carry(client, { subject, data }) || reply === undefined) return;
        this.#carry(client, { subject: reply, data: new Uint8Array(0), headers: NO_RESPONDERS });
      },
      flush: () => new Promise<void>((resolve) => client.clock.after(1, resolve)),
      async *status() {
        for (;;) {
          await new Promise<void>((resolve) => disconnects.set(client, resolve));
          yield { type: 'disconnect' };
        }
      },
    };
    return connection as unknown as NatsConnection;
  }

  /** False: nobody listens. */
  #carry(from: Client, message: Message): boolean {
    const random = this.#random;
    const { subject, data } = message;
    const delayMs = random.below(this.slow > 0 && random.chance(this.slow) ? SLOW_MS_MAX : this.#delayMsMax);
    const to = this.#subscribers.find(
      ({ prefix, client }) => subject.startsWith(prefix) && !client.clock.ended,
    );
    if (to === undefined) return false;
    const arrivesAt = Math.max(to.lastAt.get(from) ?? 0, this.#time.now + 1 + delayMs);
    to.lastAt.set(from, arrivesAt);
    this.lastArrivalAt = Math.max(this.lastArrivalAt, arrivesAt);
    if (random.chance(this.lost)) return true;
    to.pendingBytes += data.length;
    this.pendingBytesMax = Math.max(this.pendingBytesMax, to.pendingBytes);
    this.#time.at(arrivesAt, () => {
      const { client } = to;
      to.pendingBytes -= data.length;
      if (client.isSevered || (this.#severed.size > 0 && this.#severed.has(`${from.name} ${client.name}`)))
        return;
      client.clock.input(() => to.listener(null, message));
    });
    return true;
  }
}
