/*
 * A server chooses the member of a shared subscription, and whether a message waits for a member that is away or busy. So deliveries are
 * compared for the group as a whole, whenever every member is connected and acknowledges. Each member's own are checked as they arrive.
 */
import type { Delivery } from './deliveries.ts';
import type { State } from './state.ts';
import { GROUP_H_ID, MEMBERS, SHARES, type Filter, type Message, type Step } from './steps.ts';

type Group = keyof typeof SHARES;

/** A message that a member has received, and has yet to accept. */
interface Owed {
  readonly member: string;
  readonly qos: number;
  /** The connection has ended, so a QoS 1 message may be the group's again. */
  mayBeBack?: boolean;
  /** The group may have ended since then, with its undelivered messages. */
  mayBeGone?: boolean;
}

export const groupOf = ({ subscriptionIds }: Delivery): Group =>
  subscriptionIds?.includes(GROUP_H_ID) ? 'h' : 'g';

export class Shares {
  readonly #state: State;
  readonly #onFault: (text: string) => void;
  readonly #messages = new Map<number, Message>();
  /** Every subscription that a member has had, by member and filter. */
  readonly #subscriptions = new Map<string, Filter>();
  /** The messages that a server may lose. */
  readonly #unpromised = new Set<number>();
  /** The messages that were published since the members were last settled. */
  #open: number[] = [];
  readonly #accepted = new Set<string>();
  /** What has been accepted, and is in no view yet or in the current one. */
  readonly #unreported: Delivery[] = [];
  #shown = 0;
  /** By group and message. */
  readonly #owed = new Map<string, Owed>();
  /** By member, group and QoS, the newest message. */
  readonly #newest = new Map<string, number>();
  /** By member, the newest message that another one may have given back, and that may therefore come late. */
  readonly #lateUpTo = new Map<string, number>();
  #lastId = 0;

  constructor(state: State, onFault: (text: string) => void) {
    this.#state = state;
    this.#onFault = onFault;
  }

  get #isSettled(): boolean {
    return MEMBERS.map((name) => this.#state.of(name)).every(
      ({ subscriptions, connection, isHolding }) => subscriptions === undefined || (connection && !isHolding),
    );
  }

  /** Call it before the state changes. */
  before(step: Step): void {
    if (this.#isSettled) this.#open = [];
    this.#unreported.splice(0, this.#shown);
    this.#shown = 0;
    const client = this.#state.of(step.client);
    if (!client.allows(step)) return;
    if (step.do === 'publish') for (const message of step.messages) this.#notePublish(message);
    if (!MEMBERS.includes(step.client)) return;
    if (step.do === 'subscribe')
      for (const one of step.filters) this.#subscriptions.set(`${step.client} ${one.filter}`, one);
    const endsSession = client.endsSession(step);
    // What was meant for a member may end with its session or its subscription (section 4.8.2).
    if (endsSession || step.do === 'unsubscribe') for (const id of this.#open) this.#unpromised.add(id);
    // A new session may get what the earlier one has left unacknowledged.
    for (const stream of this.#newest.keys())
      if (endsSession && stream.startsWith(`${step.client} `)) this.#newest.delete(stream);
    for (const [key, owed] of this.#owed) {
      const isOwn = owed.member === step.client;
      if (isOwn && endsSession) this.#owed.delete(key);
      if (endsSession || step.do === 'unsubscribe') owed.mayBeGone = owed.mayBeBack === true;
      if (isOwn && (step.do === 'connect' || step.do === 'disconnect')) owed.mayBeBack = owed.qos === 1;
    }
    if (['connect', 'disconnect', 'unsubscribe'].includes(step.do))
      for (const other of MEMBERS) if (other !== step.client) this.#lateUpTo.set(other, this.#lastId);
  }

  onArrival(member: string, delivery: Delivery): void {
    const { id, qos, retain = false } = delivery;
    const group = groupOf(delivery);
    const message = this.#messages.get(id)!;
    const subscription = this.#subscriptions.get(`${member} ${SHARES[group]}`);
    const fault = (text: string): void => this.#onFault(`m${id} of the group ${group} ${text}`);
    if (subscription === undefined) {
      fault(`went to ${member}, which is no member`);
      return;
    }
    if (qos !== Math.min(message.qos, subscription.qos)) fault(`has QoS ${qos}`);
    if (retain !== (message.retain === true && subscription.retainAsPublished === true))
      fault('has the wrong retain flag');
    const earlier = this.#owed.get(`${group} ${id}`);
    if (delivery.dup && earlier?.member !== member) fault('has DUP, but is new to this member');
    if (earlier?.qos === 2 && !delivery.samePacketId) fault('began again after a QoS 2 delivery');
    if (qos > 0) this.#owed.set(`${group} ${id}`, { member, qos });
    const stream = `${member} ${group} ${message.qos}`;
    const newest = this.#newest.get(stream) ?? 0;
    if (id < newest && earlier === undefined && id > (this.#lateUpTo.get(member) ?? 0))
      fault(`came after m${newest}`);
    this.#newest.set(stream, Math.max(id, newest));
  }

  onAccepted(delivery: Delivery): void {
    const key = `${groupOf(delivery)} ${delivery.id}`;
    if (this.#accepted.has(key))
      this.#onFault(`m${delivery.id} of the group ${groupOf(delivery)} came twice`);
    this.#accepted.add(key);
    this.#owed.delete(key);
    this.#unreported.push(delivery);
  }

  lines(): string[] {
    if (!this.#isSettled) return [];
    this.#shown = this.#unreported.length;
    const promised = this.#unreported.filter(({ id }) => !this.#unpromised.has(id));
    return [
      ...promised.map((one) => `${groupOf(one)} got m${one.id} on ${one.topic}`),
      // A delivery that has begun must be completed, even after an UNSUBSCRIBE [MQTT-3.10.4-3].
      ...[...this.#owed].flatMap(([key, { mayBeGone }]) =>
        mayBeGone ? [] : key.replace(' ', ' still waits for m'),
      ),
    ].sort();
  }

  #notePublish(message: Message): void {
    this.#messages.set(message.id, message);
    this.#open.push(message.id);
    this.#lastId = message.id || this.#lastId;
    const away = MEMBERS.map((name) => this.#state.of(name)).filter(({ connection }) => !connection);
    const subscriptions = away.flatMap((one) =>
      Object.values(SHARES).map((name) => one.subscriptions?.get(name)),
    );
    // QoS 0 is lost if the server chooses a member that is away.
    if (subscriptions.some((one) => one && Math.min(one.qos, message.qos) === 0))
      this.#unpromised.add(message.id);
  }
}
