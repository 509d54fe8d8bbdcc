import type { SubjectListener, Subjects } from '../../../src/cluster/nats/subjects.ts';
import type { Random } from '../harness/random.ts';
import { ProcessClock, type SimulatedTime } from './time.ts';

const SLOW_MS_MAX = 300;
/** Delivered buffers are overwritten with this byte, which exposes a listener that keeps them without copying. */
const OVERWRITTEN = 0xdd;

/** The process at one end of a connection. */
export interface Client {
  readonly name: string;
  readonly clock: ProcessClock;
  /** When set, no message gets through in either direction. */
  readonly isSevered: boolean;
}

interface Subscriber {
  readonly prefix: string;
  readonly client: Client;
  readonly listener: SubjectListener;
  pendingBytes: number;
  /** The arrival time of the last message from each publisher. */
  readonly lastAt: Map<Client, number>;
}

/**
 * Core NATS in virtual time. Messages between two connections keep their order, but are randomly delayed or silently
 * lost.
 */
export class SimulatedSubjects {
  /**
   * The probabilities that a message is lost, and that it is delayed for long, which also delays the messages after it.
   */
  lost = 0;
  slow = 0;
  /**
   * The most bytes that were ever in transit to one subscriber. A real server disconnects a subscriber with too many.
   */
  pendingBytesMax = 0;
  /** The time by which everything published so far will have arrived. */
  lastArrivalAt = 0;
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #delayMsMax: number;
  #subscribers: Subscriber[] = [];
  readonly #severed = new Set<string>();
  readonly #disconnects = new Map<Client, () => void>();

  constructor(time: SimulatedTime, random: Random, delayMsMax: number) {
    this.#time = time;
    this.#random = random;
    this.#delayMsMax = delayMsMax;
  }

  /**
   * Drops all messages between two clients without notifying either, as if the route between their servers were down.
   */
  sever(one: string, other: string): void {
    this.#severed.add(`${one} ${other}`).add(`${other} ${one}`);
  }

  /** Delays all messages from one client to another for `ms`, without losing any. */
  holdUp(from: Client, to: Client, ms: number): void {
    for (const { client, lastAt } of this.#subscribers)
      if (client === to) lastAt.set(from, Math.max(lastAt.get(from) ?? 0, this.#time.now + ms));
  }

  heal(): void {
    this.#severed.clear();
  }

  /** Breaks the client's latest connection and notifies its listener. */
  disconnect(client: Client): void {
    client.clock.input(() => this.#disconnects.get(client)?.());
  }

  /** Only subscriptions whose subject ends in `>` are supported. */
  connect(client: Client = { name: '', clock: new ProcessClock(this.#time), isSevered: false }): Subjects {
    let subscriber: Subscriber | undefined;
    return {
      payloadBytesMax: 64 * 1024,
      listen: (subject, listener) => {
        subscriber = { prefix: subject.slice(0, -1), client, listener, pendingBytes: 0, lastAt: new Map() };
        this.#subscribers.push(subscriber);
        this.#disconnects.set(client, () => listener.broke());
      },
      publish: (subject, head, payload, reply) => {
        if (client.isSevered || client.clock.ended) return;
        if (this.#carry(client, subject, Buffer.concat([head, payload])) || reply === undefined) return;
        this.#carry(client, reply, undefined);
      },
      flush: () => new Promise<void>((resolve) => client.clock.after(1, resolve)),
      close: () => {
        this.#subscribers = this.#subscribers.filter((one) => one !== subscriber);
        return Promise.resolve();
      },
    };
  }

  /** Returns false if there is no subscriber. Without `data`, the message is the server's "no responders" reply. */
  #carry(from: Client, subject: string, data: Buffer | undefined): boolean {
    const random = this.#random;
    const bytes = data?.length ?? 0;
    const delayMs = random.below(this.slow > 0 && random.chance(this.slow) ? SLOW_MS_MAX : this.#delayMsMax);
    const to = this.#subscribers.find(
      ({ prefix, client }) => subject.startsWith(prefix) && !client.clock.ended,
    );
    if (to === undefined) return false;
    const arrivesAt = Math.max(to.lastAt.get(from) ?? 0, this.#time.now + 1 + delayMs);
    to.lastAt.set(from, arrivesAt);
    this.lastArrivalAt = Math.max(this.lastArrivalAt, arrivesAt);
    if (random.chance(this.lost)) return true;
    to.pendingBytes += bytes;
    this.pendingBytesMax = Math.max(this.pendingBytesMax, to.pendingBytes);
    this.#time.at(arrivesAt, () => {
      const { client } = to;
      to.pendingBytes -= bytes;
      if (client.isSevered || (this.#severed.size > 0 && this.#severed.has(`${from.name} ${client.name}`)))
        return;
      client.clock.input(() => {
        if (data === undefined) to.listener.unheard(subject);
        else to.listener.message(data);
        data?.fill(OVERWRITTEN);
      });
    });
    return true;
  }
}
