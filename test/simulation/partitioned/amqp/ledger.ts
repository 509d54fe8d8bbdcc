import { CLUSTER_LIMITS } from '../../../../src/connectors/amqp/cluster/limits.ts';
import type { FieldValue } from '../../../../src/connectors/amqp/wire/field-table.ts';
import { NamedHistory } from '../../../support/history/named-history.ts';
import type { Channel, Delivery, Outcome } from './client.ts';
import { LINE_MS } from '../connectors/line.ts';
import type { Rule } from './rules.ts';
import type { AmqpWorld } from './world.ts';

/** Within this time a client learns that its channel was closed, and its node that the client has left. */
const NOTICE_MS = 10 * LINE_MS;

/** What is promised of a queue. Queues that take each other's place may share one. */
export interface QueueModel {
  readonly name: string;
  /** Set if it has one consumer at a time, who gets each publisher's messages in order. */
  readonly order?: Rule;
  /** Whether a consumer keeps its place as the only one until it leaves. */
  readonly isSingle?: boolean;
  /** Set for a quorum queue, which counts its deliveries. */
  readonly deliveryLimit?: number;
  /** Set for a dead-letter queue. */
  readonly source?: QueueModel;
  /** Whether its consumers do not acknowledge. What is on its way to one whose node goes is lost. */
  readonly isNoAck?: boolean;
  /** Whether it is deleted with its unacknowledged messages, which include what is on its way to a consumer whose node goes. */
  readonly dropsHeld?: boolean;
  /** Whether a fault may make it get, or deliver, a message twice. */
  readonly mayRepeat?: boolean;
}

/** One queue of each inner list must get the message, and no other queue may. */
export type Routes = readonly (readonly QueueModel[])[];

export interface Message {
  readonly id: string;
  readonly number: number;
  readonly channel: Channel;
  readonly routes: Routes;
  readonly sentAt: number;
  readonly lossRule: Rule;
  outcome?: Outcome;
  answeredAt?: number;
  /** Its latest delivery from each queue. */
  readonly latest: Map<QueueModel, Holding>;
  /** How often it was delivered through a node in trouble, which `latest` does not follow. */
  doubtfulDeliveries: number;
  /** For each route, the number of its copy in the history of `lossRule`. */
  readonly copies: readonly number[];
}

/** A consumer, or a channel's use of basic.get. */
export interface Reader {
  readonly channel: Channel;
  readonly model: QueueModel;
  readonly queue: string;
  readonly prefetch: number;
  readonly held: Set<Holding>;
  cancelledAt?: number;
}

export interface Holding {
  readonly message: Message;
  readonly reader: Reader;
  readonly delivery: Delivery;
  readonly at: number;
  readonly count: number;
  /** The epoch of its queue's leader. */
  readonly epoch: number;
  state: 'held' | 'acknowledged' | 'requeued' | 'rejected' | 'committing' | 'committed';
  settledAt?: number;
}

interface QueueState {
  readonly readers: Reader[];
  /** The highest number that has been delivered, by publisher. */
  readonly reached: Map<Channel, Message>;
  latest?: Holding;
}

/**
 * Records what the clients publish, receive and settle. The rig's history finds the lost messages. What a consumer is promised for a
 * delivery depends on the faults of its node, so that is checked here.
 */
export class Ledger {
  deliveries = 0;
  /** For each rule against losses, the copies that it covers. */
  readonly histories = new Map<Rule, NamedHistory>();
  readonly #world: AmqpWorld;
  readonly #messages = new Map<string, Message>();
  readonly #acknowledged: Holding[] = [];
  readonly #queues = new Map<QueueModel, QueueState>();

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  add(channel: Channel, routes: Routes, lossRule: Rule = 'loss'): Message {
    const number = this.#messages.size + 1;
    const sentAt = this.#world.time.now;
    const history = this.histories.get(lossRule) ?? new NamedHistory('queues');
    this.histories.set(lossRule, history);
    const message = {
      id: `m${number}`,
      number,
      channel,
      routes,
      sentAt,
      lossRule,
      doubtfulDeliveries: 0,
      latest: new Map(),
      copies: routes.map((route) =>
        history.add(`m${number} in ${route.map(({ name }) => name).join(' or ')}`),
      ),
    };
    this.#messages.set(message.id, message);
    return message;
  }

  answered(message: Message, outcome: Outcome): void {
    message.outcome = outcome;
    if (outcome === 'confirmed') for (const copy of message.copies) this.#historyOf(message).confirm(copy);
    if (outcome !== 'unknown') message.answeredAt ??= this.#world.time.now;
  }

  /** A node repeats the publishes whose outcome a failure has hidden. It pauses before that. */
  #mayBeRepeated({ sentAt, answeredAt = this.#world.time.now }: Message): boolean {
    return !this.#world.isPlanned && answeredAt - sentAt >= CLUSTER_LIMITS.retryMs * 0.9;
  }

  /** An early delivery leaves no trace if its leader and its consumer's node both fail. The repeated publish is then routed as a new one. */
  #mayBeForgotten({ message, reader }: Holding): boolean {
    return !reader.channel.connection.isSafe && this.#mayBeRepeated(message);
  }

  readersOf(model: QueueModel): Reader[] {
    return this.#stateOf(model).readers;
  }

  /** A client may have removed the message from this queue. */
  acknowledged(message: Message, queue: QueueModel): void {
    for (const [i, route] of message.routes.entries())
      if (route.includes(queue)) this.#historyOf(message).acking(message.copies[i]!);
  }

  /** Records what may have been on its way to a consumer without acknowledgements when that failed, and what a deletion may have dropped. */
  noteDrops(): void {
    for (const message of this.#messages.values())
      for (const queue of message.routes.flat())
        if (
          (queue.dropsHeld === true && message.latest.get(queue)?.state === 'held') ||
          ((queue.isNoAck ?? queue.dropsHeld) === true && this.#mayDrop(message, queue))
        )
          this.acknowledged(message, queue);
  }

  /** Checks the messages that were delivered before their publisher learned that they were returned. */
  checkReturned(): void {
    for (const message of this.#messages.values()) {
      if (message.outcome !== 'returned') continue;
      if (![...message.latest.values()].every((one) => this.#mayBeForgotten(one)))
        this.#world.violate('routing', `${message.id} was returned and delivered`);
    }
  }

  /** Only one acknowledgement of a message can count. Even a node that was in trouble must have closed the channel of any other by now. */
  checkAcknowledgements(): void {
    const accepted = new Map<string, Channel>();
    for (const { message, reader } of this.#acknowledged) {
      const { channel, queue } = reader;
      const isAccepted = channel.isOpen || (channel.connection.isSafe && channel.closedBy?.code === 200);
      if (!isAccepted) continue;
      const copy = `${message.id} of ${queue}`;
      const other = accepted.get(copy);
      if (other !== undefined)
        this.#world.violate(
          'acknowledged',
          `${other.name} and ${channel.name} have acknowledged ${copy}, and neither was told`,
        );
      accepted.set(copy, channel);
    }
  }

  delivered(reader: Reader, delivery: Delivery): Holding {
    const world = this.#world;
    const { model, queue, channel } = reader;
    const message = this.#messages.get(delivery.body);
    if (message === undefined)
      throw new Error(`${channel.name} gets '${delivery.body}', which nobody has published`);
    const count = Number(delivery.properties.headers?.get('x-delivery-count')?.value ?? 0);
    world.tell(
      `${channel.name} gets ${message.id} of ${queue}${delivery.redelivered ? ` again, count ${count}` : ''}`,
    );
    const holding: Holding = {
      message,
      reader,
      delivery,
      count,
      at: world.time.now,
      epoch: world.epochOf(queue),
      state: 'held',
    };
    this.deliveries++;
    this.#checkRoute(holding);
    // A node that is cut off may pass on a delivery long after the message has been given to another consumer.
    if (channel.connection.host.wasTroubledSince(holding.at)) {
      if (!message.latest.has(model)) message.latest.set(model, holding);
      message.doubtfulDeliveries++;
      return holding;
    }
    // In one turn, a node may deliver a message, read the channel's close and deliver it again. It writes to the two sockets in any order.
    const other = message.latest.get(model);
    if (
      !channel.isOpen &&
      other?.at === holding.at &&
      other.reader.channel.connection.host === channel.connection.host
    )
      return holding;
    if (model.mayRepeat !== true || world.isPlanned) this.#checkRepeat(holding);
    if (model.order !== undefined && !message.latest.has(model)) this.#checkOrder(holding, model.order);
    if (model.isSingle === true) this.#checkSingle(holding);
    message.latest.set(model, holding);
    return holding;
  }

  settled(holding: Holding, state: Holding['state']): void {
    const { message, reader } = holding;
    holding.state = state;
    // A consumer without acknowledgements sends nothing that the broker could refuse.
    const canBeTold = reader.model.mayRepeat !== true && reader.model.isNoAck !== true;
    if (state === 'acknowledged' && canBeTold) this.#acknowledged.push(holding);
    holding.settledAt = this.#world.time.now;
    if (state === 'acknowledged' || state === 'committed') this.acknowledged(message, reader.model);
  }

  #historyOf({ lossRule }: Message): NamedHistory {
    return this.histories.get(lossRule)!;
  }

  #stateOf(model: QueueModel): QueueState {
    const state = this.#queues.get(model) ?? { readers: [], reached: new Map() };
    this.#queues.set(model, state);
    return state;
  }

  #mayDrop({ sentAt }: Message, queue: QueueModel): boolean {
    return this.readersOf(queue).some(
      (reader) =>
        reader.channel.connection.host.wasTroubledSince(sentAt) ||
        (!reader.channel.connection.isSafe && leftAt(reader) > sentAt),
    );
  }

  #checkRoute(holding: Holding): void {
    const { message } = holding;
    const { model } = holding.reader;
    const route = message.routes.find((one) => one.includes(model));
    const other = route?.find(
      (one) => one !== model && one !== model.source && one.source !== model && message.latest.has(one),
    );
    if (route === undefined) this.#world.violate('routing', `${message.id} has reached ${model.name}`);
    else if (
      other !== undefined &&
      ![message.latest.get(other)!, holding].some((one) => this.#mayBeForgotten(one))
    )
      this.#world.violate('routing', `${message.id} has reached both ${other.name} and ${model.name}`);
  }

  #checkRepeat(holding: Holding): void {
    const { message, reader, count, delivery } = holding;
    const { model } = reader;
    const before = message.latest.get(model);
    if (before === undefined && model.source !== undefined) this.#checkDeadLetter(holding, model.source);
    if (before !== undefined) this.#checkReleased(before, `is delivered to ${reader.channel.name}`);
    if (model.deliveryLimit === undefined) return;
    const world = this.#world;
    const countMax = Math.min(this.#countMax(message, model), model.deliveryLimit);
    // A requeue that crosses the close of its connection is the stop's, which does not count.
    const wasRequeued =
      before?.state === 'requeued' &&
      before.settledAt! + NOTICE_MS < before.reader.channel.connection.host.closesSince;
    const countMin = world.isPlanned && wasRequeued ? before.count + 1 : 0;
    if (count > countMax || count < countMin || (count > 0 && !delivery.redelivered))
      world.violate(
        'count',
        `${message.id} of ${model.name} has the delivery count ${count}, not ${countMin} to ${countMax}`,
      );
  }

  #checkDeadLetter({ message, delivery }: Holding, source: QueueModel): void {
    const world = this.#world;
    const before = message.latest.get(source);
    const reason = textOf(delivery.properties.headers?.get('x-first-death-reason'));
    if (before !== undefined) this.#checkReleased(before, `is dead-lettered (${reason})`);
    if (reason !== 'delivery_limit') return;
    world.reach('a message reaches its delivery limit');
    if (this.#countMax(message, source) <= (source.deliveryLimit ?? Infinity))
      world.violate('count', `${message.id} of ${source.name} is dead-lettered before its delivery limit`);
  }

  /** The highest count that its next delivery may have. A consumer that has failed may have been sent it without receiving it. */
  #countMax(message: Message, model: QueueModel): number {
    const before = message.latest.get(model);
    const isTroubled = before?.reader.channel.connection.host.wasTroubledSince(before.at) === true;
    const endedAt = isTroubled ? before.at : (before?.settledAt ?? before?.reader.channel.endedAt);
    if (before !== undefined && endedAt === undefined) return before.count;
    const since = endedAt ?? message.sentAt;
    const unseen = this.readersOf(model).filter((reader) => {
      const { host, isAborted } = reader.channel.connection;
      return host.wasTroubledSince(since) || (isAborted && leftAt(reader) + NOTICE_MS > since);
    });
    return (before === undefined ? 0 : before.count + 1) + unseen.length + message.doubtfulDeliveries;
  }

  #checkReleased(before: Holding, what: string): void {
    const world = this.#world;
    const { message, reader, state, settledAt = 0 } = before;
    const { channel } = reader;
    const { host } = channel.connection;
    const report = (rule: Rule, did: string): void =>
      world.violate(rule, `${message.id} of ${reader.queue} ${what}, although ${channel.name} ${did} it`);
    if (state === 'committed') report('transaction', 'has committed');
    // The client may not know yet that its channel has ended.
    world.time.after(NOTICE_MS, () => {
      if (host.wasTroubledSince(before.at)) return;
      // A node that stops while a failed leader has no successor takes its clients' last settlements with it.
      if (host.isStopping && !world.isPlanned && state !== 'held') return;
      const { endedAt = Infinity, closedBy } = channel;
      const wasTooLate = closedBy !== undefined && closedBy.code !== 200 && settledAt + NOTICE_MS > endedAt;
      if (state === 'held' && channel.isOpen) report('held', 'holds');
      if (state === 'acknowledged' && !wasTooLate) report('acknowledged', 'has acknowledged');
      if (state === 'rejected' && !wasTooLate && what.startsWith('is delivered'))
        report('acknowledged', 'has rejected');
    });
  }

  /** Only what was on its way to a node in trouble may come back after later messages have been delivered. */
  #checkOrder({ message, reader }: Holding, rule: Rule): void {
    const { readers, reached } = this.#stateOf(reader.model);
    const last = reached.get(message.channel);
    if (last === undefined || last.number < message.number) {
      reached.set(message.channel, message);
      return;
    }
    const { sentAt } = message;
    if (!readers.some((one) => one.channel.connection.host.wasTroubledSince(sentAt)))
      this.#world.violate(rule, `${last.id} has overtaken ${message.id} in ${reader.queue}`);
  }

  #checkSingle(holding: Holding): void {
    const world = this.#world;
    const { reader } = holding;
    const state = this.#stateOf(reader.model);
    const { latest } = state;
    if (leftAt(reader) < Infinity) return;
    state.latest = holding;
    if (latest === undefined) return;
    const active = latest.reader;
    if (active === reader) {
      if (latest.epoch !== holding.epoch)
        world.reach('a single active consumer stays across a change of leader');
    } else if (
      leftAt(active) === Infinity &&
      active.channel.connection.isSafe &&
      reader.channel.connection.isSafe
    )
      world.violate(
        'active',
        `${reader.channel.name} gets messages of ${reader.queue}, although ${active.channel.name} is active`,
      );
    else world.reach('a single active consumer is replaced');
  }
}

export function leftAt({ cancelledAt = Infinity, channel }: Reader): number {
  return Math.min(cancelledAt, channel.endedAt ?? Infinity);
}

function textOf(field: FieldValue | undefined): string {
  return field?.tag === 'S' ? Buffer.from(field.value).toString() : '';
}
