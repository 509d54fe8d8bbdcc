/*
 * Tells a history which copies the sessions and the shared subscriptions are owed. A copy is owed if its publish was acknowledged and it
 * travels with QoS 1 or 2, unless it expires, its session ends, or its subscription ends before its delivery has begun.
 */
import { NamedHistory } from '../../support/history/named-history.ts';
import type { Delivery } from './deliveries.ts';
import { isShared } from './receiver.ts';
import { groupOf } from './shares.ts';
import type { State } from './state.ts';
import { isShare, matches, SHARES, type Filter, type Message, type Step, type Subscribe } from './steps.ts';

interface Copy {
  readonly number: number;
  readonly message: Pick<Message, 'id' | 'topic'>;
  /** A client, or the filter of a shared subscription. */
  readonly recipient: string;
  /** Whether a SUBSCRIBE has asked for it. */
  readonly isRetained: boolean;
  /** The step that made it. */
  readonly step: number;
  isOwed: boolean;
  /** The client that got it last, and with which QoS. */
  taker?: { readonly client: string; readonly qos: number; isConnected: boolean };
  isSettled?: boolean;
}

export class Books {
  readonly history = new NamedHistory('MQTT');
  readonly #state: State;
  #copies: Copy[] = [];
  readonly #delivered = new Map<Delivery, Copy>();
  /** By message, what the server's acknowledgement of its publish makes certain. */
  readonly #promises = new Map<number, () => void>();
  /** By topic, the messages that may be retained. Only an acknowledged one surely replaces the others, and a will may come at any time. */
  readonly #retained = new Map<string, Message[]>();
  readonly #wills: Message[] = [];
  #step = 0;

  constructor(state: State) {
    this.#state = state;
  }

  /** Call it before the state changes. */
  before(step: Step): void {
    const { client } = step;
    const endsSession = this.#state.of(client).endsSession(step);
    this.#step++;
    if (step.do === 'connect' && step.will) this.#wills.push(step.will);
    if (step.do === 'subscribe') this.#subscribe(step);
    if (step.do === 'unsubscribe') this.#unsubscribe(client, step.filters);
    if (endsSession) this.#endSession(client);
    if (step.do === 'connect' || step.do === 'disconnect') this.#endConnection(client);
  }

  /** The server has begun a new session, which cannot have the copies of the earlier one. */
  begun(client: string): void {
    this.#copies = this.#copies.filter(({ recipient }) => recipient !== client);
  }

  publishing(publisher: string, message: Message): void {
    const { id, topic, retain } = message;
    if (retain) this.#retained.set(topic, [...(this.#retained.get(topic) ?? []), message]);
    const owed: Copy[] = [];
    for (const [client, { subscriptions }] of this.#state.clients) {
      const filters = [...(subscriptions?.values() ?? [])].filter(
        ({ filter, noLocal }) =>
          !isShare(filter) && matches(filter, topic) && !(noLocal && client === publisher),
      );
      if (id > 0 && filters.some(({ qos }) => qos > 0)) owed.push(this.#add(message, client, false));
    }
    for (const share of Object.values(SHARES)) {
      const members = this.#membersOf(share);
      const isMatch = members.length > 0 && matches(share, topic);
      if (isMatch && members.every(([, { qos }]) => qos > 0)) owed.push(this.#add(message, share, false));
    }
    this.#promises.set(id, () => {
      const candidates = this.#retained.get(topic);
      if (retain) candidates!.splice(0, candidates!.indexOf(message));
      if (message.expiry !== 'short') for (const copy of owed) this.#owe(copy);
    });
  }

  confirmed(id: number): void {
    this.#promises.get(id)?.();
    this.#promises.delete(id);
  }

  arrived(client: string, delivery: Delivery): void {
    const { id, qos, retain, dup } = delivery;
    if (id <= 0) return;
    const recipient = isShared(delivery) ? SHARES[groupOf(delivery)] : client;
    const copies = this.#copies.filter(
      (one) => one.recipient === recipient && one.message.id === id && (retain || !one.isRetained),
    );
    const free = copies.filter(
      ({ taker, isSettled, isOwed, isRetained }) =>
        !taker?.isConnected && !isSettled && !(qos === 0 && isOwed && isRetained),
    );
    // Copies of a retained message look alike. The best one agrees on DUP, then on being owed, and leaves the live copy for last.
    const fit = ({ taker, isOwed, isRetained }: Copy): number =>
      4 * Number(!taker === !dup) + 2 * Number(isOwed === qos > 0) + Number(isRetained);
    // What nobody was promised, such as a will or a message with QoS 0, may still come once.
    const copy =
      free.sort((a, b) => fit(b) - fit(a))[0] ??
      copies.find(({ isRetained }) => !isRetained) ??
      this.#add(delivery, recipient, false);
    this.history.arrived(copy.number, { heldUntil: Infinity });
    copy.taker = { client, qos, isConnected: true };
    this.#delivered.set(delivery, copy);
    if (qos === 0) this.accepting(delivery)();
  }

  /** Call it as the client sends its PUBACK or PUBREC, and its result when the server has surely read that. */
  accepting(delivery: Delivery): () => void {
    const copy = this.#delivered.get(delivery);
    if (copy === undefined) return () => {};
    this.history.acking(copy.number);
    return () => {
      copy.isSettled = true;
      this.history.removed(copy.number);
    };
  }

  /** A delivery has reached a connection that is being taken over. The server may still read its acknowledgement. */
  arrivedLate({ id }: Delivery, client: string): void {
    this.#excuse(
      ({ message, recipient }) => message.id === id && (recipient === client || isShare(recipient)),
    );
  }

  #add(message: Copy['message'], recipient: string, isRetained: boolean): Copy {
    const number = this.history.add(`m${message.id} for ${recipient}`);
    const copy = { number, message, recipient, isRetained, step: this.#step, isOwed: false };
    this.#copies.push(copy);
    return copy;
  }

  #owe(copy: Copy): void {
    copy.isOwed = true;
    this.history.confirm(copy.number);
  }

  #excuse(test: (copy: Copy) => boolean): void {
    for (const copy of this.#copies.filter(test)) {
      copy.isOwed = false;
      this.history.acking(copy.number);
    }
  }

  #membersOf(share: string): [string, Filter][] {
    return [...this.#state.clients].flatMap(([client, { subscriptions }]): [string, Filter][] => {
      const filter = subscriptions?.get(share);
      return filter ? [[client, filter]] : [];
    });
  }

  #subscribe({ client, filters }: Subscribe): void {
    const { subscriptions } = this.#state.of(client);
    const wills = this.#wills.filter(({ retain }) => retain);
    const all = [...[...this.#retained.values()].flat(), ...wills];
    for (const { filter, qos, retainHandling = 0 } of filters) {
      if (isShare(filter) || retainHandling === 2 || (retainHandling === 1 && subscriptions?.has(filter)))
        continue;
      for (const message of all.filter(({ id, topic }) => id > 0 && matches(filter, topic))) {
        const copy = this.#add(message, client, true);
        const isSure =
          !this.#promises.has(message.id) && !wills.includes(message) && message.expiry !== 'short';
        const isOnly = all.every((other) => other === message || other.topic !== message.topic);
        if (isSure && isOnly && qos > 0 && retainHandling === 0) this.#owe(copy);
      }
    }
  }

  #unsubscribe(client: string, filters: readonly string[]): void {
    const ended = filters.filter((filter) => this.#state.of(client).subscriptions?.has(filter));
    this.#excuse(
      ({ recipient, message, taker }) =>
        recipient === client && !taker && ended.some((filter) => matches(filter, message.topic)),
    );
    for (const share of ended) if (isShare(share)) this.#leave(client, share);
  }

  /** A shared subscription ends with its last member, but a delivery that has begun is completed [MQTT-3.10.4-3]. */
  #leave(client: string, share: string): void {
    if (this.#membersOf(share).some(([other]) => other !== client)) return;
    this.#excuse(({ recipient, taker }) => recipient === share && !taker?.isConnected && taker?.qos !== 2);
  }

  /** What a member has got, or what is on its way to it, may end with its session (section 4.8.2). */
  #endSession(client: string): void {
    this.#excuse(({ recipient, taker }) => recipient === client || taker?.client === client);
    for (const share of this.#state.of(client).subscriptions!.keys()) {
      if (!isShare(share)) continue;
      this.#excuse(({ recipient, step }) => recipient === share && step >= this.#step - 1);
      this.#leave(client, share);
    }
  }

  #endConnection(client: string): void {
    for (const { number, taker } of this.#copies) {
      if (taker?.client !== client || !taker.isConnected) continue;
      taker.isConnected = false;
      this.history.released(number);
    }
    // A member with QoS 0 takes with it what is on its way.
    for (const [share, { qos }] of this.#state.of(client).subscriptions ?? [])
      if (qos === 0) this.#excuse(({ recipient, taker }) => recipient === share && !taker);
  }
}
