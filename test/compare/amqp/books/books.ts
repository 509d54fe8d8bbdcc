import { NamedHistory } from '../../../support/history/named-history.ts';
import type { Channel } from '../client.ts';
import { connectionOf, type Message, type Step, type StepOf } from '../steps.ts';
import { Copies, type Copy } from './copies.ts';
import { Definitions, endsSoon, type Queue } from './definitions.ts';

type Settling = 'ack' | 'requeue' | 'reject';

interface Consumer {
  readonly channel: Channel;
  readonly tag: string;
  readonly queue: Queue;
  readonly noAck: boolean;
}

interface Publish {
  readonly exchange: string;
  readonly message: Message;
  readonly queues: readonly Queue[];
}

interface ChannelState {
  /** By delivery tag, with those that an open transaction has settled. */
  readonly held: Map<number, Copy>;
  transaction: { readonly publishes: Publish[]; readonly settlements: [number, Settling][] } | undefined;
  hasEnded: boolean;
}

/**
 * Records what the clients of one script have sent and seen, and tells a history which messages are owed. A delivery can overtake
 * the answer to the command that caused it, so the events of a step wait until `flush`.
 */
export class Books {
  readonly history = new NamedHistory('AMQP');
  readonly definitions = new Definitions();
  /** Set once the queues are quiet, so that no delivery is on its way to a channel that closes. */
  isQuiet = false;
  readonly #copies: Copies;
  readonly #channels = new Map<Channel, ChannelState>();
  readonly #confirmed = new Set<string>();
  readonly #events: { readonly channel: Channel | undefined; readonly apply: () => void }[] = [];
  /** The queues that end with their last consumer or their connection, in this step. */
  readonly #ending = new Set<Queue>();
  #consumers: Consumer[] = [];
  #rank = 0;

  constructor(prefix: string) {
    this.#copies = new Copies(this.history, this.definitions, prefix);
  }

  /** Call it as the step is sent, and its result if the server agrees. */
  sending(step: Step, channel?: Channel): () => void {
    let isAgreed = step.do === 'publish' || step.do === 'open';
    this.#later(channel, () => {
      if (isAgreed) this.#apply(step, channel!);
      else if (step.do === 'commit') this.#failCommit(channel!);
    });
    return () => (isAgreed = true);
  }

  confirmed(body: string): void {
    this.#confirmed.add(body);
  }

  delivered(channel: Channel, from: { queue: string; noAck: boolean }, tag: number, line: string): void {
    const body = /"(m\d+)"/.exec(line)?.[1] ?? line;
    const origin = /x-first-death-queue:S"([^"]+)"/.exec(line)?.[1] ?? from.queue;
    this.#later(channel, () => {
      const { held, hasEnded } = this.#stateOf(channel);
      if (hasEnded && !from.noAck) return;
      const copy = this.#copies.deliver(body, origin, from.queue, line.includes('x-death'));
      if (copy !== undefined && from.noAck) this.#copies.settle(copy, 'ack');
      else if (copy !== undefined) held.set(tag, copy);
    });
  }

  /** `isAtOnce` is for `basic.recover`, which is no part of a transaction. */
  settled(channel: Channel, tags: readonly number[], how: Settling, isAtOnce = false): void {
    this.#later(channel, () => {
      const { transaction } = this.#stateOf(channel);
      for (const tag of tags) {
        if (transaction && !isAtOnce) transaction.settlements.push([tag, how]);
        else this.#settle(channel, tag, how);
      }
      if (how !== 'ack') this.#copies.spread();
    });
  }

  /** What the server requeues may reach another connection before this one hears of the end, so the end goes before those deliveries. */
  ended(channel: Channel, isAbrupt: boolean): void {
    const apply = (): void => {
      const state = this.#stateOf(channel);
      state.hasEnded = true;
      for (const { queue, noAck } of this.#cancel((one) => one.channel === channel))
        if (!this.isQuiet) this.#copies.leave(queue, noAck, this.#copies.step + Number(isAbrupt));
      for (const tag of state.held.keys()) this.#settle(channel, tag, 'requeue');
      this.#copies.spread();
    };
    const at = this.#events.findLastIndex((one) => one.channel === channel) + 1;
    this.#events.splice(at, 0, { channel, apply });
  }

  disconnected(connection: number): void {
    for (const queue of this.definitions.queues.values())
      if (queue.owner === connection) this.#ending.add(queue);
  }

  nextStep(): void {
    this.flush();
    this.#copies.step++;
  }

  /** Applies the events so far. Returns the queues that the server now deletes by itself. */
  flush(): string[] {
    for (const { apply } of this.#events.splice(0)) apply();
    const names = [...this.#ending].filter(({ isDeleted }) => !isDeleted).map(({ name }) => name);
    this.#ending.clear();
    for (const name of names) this.definitions.delete(name);
    this.#copies.spread();
    return names;
  }

  #later(channel: Channel | undefined, apply: () => void): void {
    this.#events.push({ channel, apply });
  }

  #stateOf(channel: Channel): ChannelState {
    const state = this.#channels.get(channel) ?? { held: new Map(), transaction: undefined, hasEnded: false };
    this.#channels.set(channel, state);
    return state;
  }

  #apply(step: Step, channel: Channel): void {
    const { definitions } = this;
    if (step.do === 'queue') definitions.declareQueue(step, connectionOf(step.channel));
    else if (step.do === 'exchange') definitions.declareExchange(step);
    else if (step.do === 'policy') definitions.setPolicy(step);
    else if (step.do === 'bind' || step.do === 'unbind') definitions[step.do](step);
    else if (step.do === 'delete') definitions.delete(step.name);
    else if (step.do === 'purge') this.#copies.purge(definitions.queues.get(step.name)!);
    else if (step.do === 'publish') this.#publish(step, channel);
    else if (step.do === 'consume') {
      const queue = definitions.queues.get(step.queue)!;
      this.#consumers.push({ channel, tag: step.tag, queue, noAck: step.noAck === true });
    } else if (step.do === 'cancel') this.#cancel((one) => one.channel === channel && one.tag === step.tag);
    else if (step.do === 'commit') this.#commit(channel);
    if (step.do === 'commit' || step.do === 'rollback' || step.do === 'open')
      this.#stateOf(channel).transaction = { publishes: [], settlements: [] };
    this.#copies.spread();
  }

  #cancel(test: (consumer: Consumer) => boolean): Consumer[] {
    const cancelled = this.#consumers.filter(test);
    this.#consumers = this.#consumers.filter((one) => !cancelled.includes(one));
    for (const { queue } of cancelled)
      if (queue.isAutoDelete && !this.#consumers.some((one) => one.queue === queue)) this.#ending.add(queue);
    return cancelled;
  }

  #route(exchange: string, message: Message): Queue[] {
    return this.definitions.route(exchange, keysOf(message), message.headers);
  }

  #publish({ exchange, messages }: StepOf<'publish'>, channel: Channel): void {
    const { transaction } = this.#stateOf(channel);
    for (const message of messages) {
      const queues = this.#route(exchange, message);
      if (transaction) transaction.publishes.push({ exchange, message, queues });
      else for (const queue of queues) this.#store(message, queue, this.#confirmed.has(message.body), true);
    }
  }

  /** A commit goes by the names of the queues. If one of them is gone, it routes the message again. */
  #commit(channel: Channel): void {
    const { publishes = [], settlements = [] } = this.#stateOf(channel).transaction ?? {};
    for (const [tag, how] of settlements) this.#settle(channel, tag, how);
    for (const { exchange, message, queues } of publishes) {
      const left = queues.flatMap(({ name }) => this.definitions.queues.get(name) ?? []);
      const again = left.length < queues.length ? this.#route(exchange, message) : [];
      for (const queue of new Set([...left, ...again]))
        this.#store(message, queue, left.length === 0 || left.includes(queue));
    }
  }

  /** It stores nothing, but a queue may dead-letter what it has refused. */
  #failCommit(channel: Channel): void {
    for (const { message, queues } of this.#stateOf(channel).transaction?.publishes ?? [])
      for (const { name } of queues) {
        const queue = this.definitions.queues.get(name);
        if (queue?.mayOverflowBy(/dlx/)) this.#store(message, queue, false);
      }
    this.#copies.spread();
  }

  #store(message: Message, queue: Queue, isConfirmed: boolean, isInOrder = false): void {
    const rank = isInOrder && message.priority === undefined ? ++this.#rank : undefined;
    const place = { queue, keys: keysOf(message), rank, expires: endsSoon(message.expiration) };
    this.#copies.add(message.body, place, isConfirmed);
  }

  #settle(channel: Channel, tag: number, how: Settling): void {
    const { held } = this.#stateOf(channel);
    const copy = held.get(tag);
    if (copy === undefined) return;
    held.delete(tag);
    this.#copies.settle(copy, how);
  }
}

function keysOf({ key, headers = {} }: Message): string[] {
  return [key, ...[headers['CC'] ?? [], headers['BCC'] ?? []].flat().map(String)];
}
