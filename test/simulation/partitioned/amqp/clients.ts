import type { Properties } from '../../../../src/connectors/amqp/wire/properties.ts';
import { Closed, Connection, table, type Args, type Channel, type Table } from './client.ts';
import type { Host } from './host.ts';
import type { Holding, Message, QueueModel, Reader, Routes } from './ledger.ts';
import type { Rule } from './rules.ts';
import type { AmqpWorld } from './world.ts';

const RECONNECT_MS = 40;
/** In virtual time, a hand-over takes longer only if a node waits for a timeout. */
const PLANNED_PAUSE_MS_MAX = 1_000;

export interface Publish extends Args<'basic.publish'> {
  readonly routes: Routes;
  readonly lossRule?: Rule;
  readonly properties?: Properties;
}

export interface Subscription {
  readonly model: QueueModel;
  /** Default: the model's name. */
  readonly queue?: string;
  /** 0 with `noAck` or a shared prefetch. */
  readonly prefetch: number;
  readonly args?: Args<'basic.consume'>;
  /** Default: it is held for a while, and acknowledged. */
  readonly handle?: (holding: Holding) => void;
  /** Default: a violation. */
  readonly onCancel?: () => void;
}

interface Where {
  /** Default: any that serves. */
  readonly host?: Host;
  readonly vhost?: string;
  /** The code with which the broker may refuse the connection. */
  readonly refusal?: number;
}

type Use<T> = (connection: Connection) => Promise<T>;

/** What the workloads' clients have in common: they connect, reconnect, publish and consume, and tell the ledger. */
export class Clients {
  readonly connections = new Set<Connection>();
  readonly #world: AmqpWorld;
  #numbers = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  /** Uses a new connection, and closes it. Resolves with undefined if the broker closes it or a channel first. */
  async attempt<T>(use: Use<T>, { host, vhost = '/', refusal }: Where = {}): Promise<T | undefined> {
    const world = this.#world;
    const connection = new Connection(world, host ?? (await world.anyHost()), ++this.#numbers);
    this.connections.add(connection);
    try {
      await connection.open(vhost);
      return await use(connection);
    } catch (error) {
      if (!(error instanceof Closed)) throw error;
      if (error.code !== 200 && error.code !== refusal && error.connection.isSafe)
        world.violate('clients', `${error.connection.name} is closed with ${error.message}`);
      return undefined;
    } finally {
      await connection.close();
      this.connections.delete(connection);
    }
  }

  /** Repeats the attempt until it succeeds. */
  async insist<T>(use: Use<T>, where?: Where): Promise<T> {
    for (;;) {
      const result = await this.attempt(async (connection) => ({ value: await use(connection) }), where);
      if (result !== undefined) return result.value;
      await this.#world.calls.pause(RECONNECT_MS);
    }
  }

  /** Starts a client that connects again and again until it `isDone`. */
  keep(use: Use<unknown>, isDone = (): boolean => this.#world.isOver): void {
    const run = async (): Promise<void> => {
      while (!isDone()) {
        await this.attempt(use);
        await this.#world.calls.pause(1 + this.#world.random.below(RECONNECT_MS));
      }
    };
    this.#world.calls.supervise(run());
  }

  async declare(connection: Connection, queue: string, more: Table = {}): Promise<void> {
    await connection.ask('queue.declare', { queue, durable: true, arguments: table(more) });
  }

  async confirming(connection: Connection): Promise<Channel> {
    const channel = await connection.channel();
    await channel.call('confirm.select', {});
    return channel;
  }

  /** Resolves when the outcome is known, or never will be. */
  async publish(channel: Channel, { routes, lossRule, properties, ...args }: Publish): Promise<Message> {
    const world = this.#world;
    const message = world.messages.add(channel, routes, lossRule);
    world.tell(`${channel.name} publishes ${message.id} to ${args.exchange ?? ''}/${args.routingKey ?? ''}`);
    if (args.exchange === undefined && world.lacksLeader(args.routingKey ?? ''))
      world.reach('a publish during a change of leader');
    const outcome = await channel.publish({ mandatory: true, ...args }, message.id, properties);
    world.tell(`${message.id} is ${outcome}`);
    world.messages.answered(message, outcome);
    if (outcome === 'refused' && channel.connection.isSafe)
      world.violate('clients', `${message.id} is refused`);
    if (
      world.isPlanned &&
      (message.answeredAt ?? 0) - message.sentAt > PLANNED_PAUSE_MS_MAX &&
      channel.connection.isSafe
    )
      world.violate(
        'clients',
        `${message.id} has waited ${(world.time.now - message.sentAt).toFixed()} ms for its confirm`,
      );
    if (outcome === 'returned') world.reach('a publish is returned');
    if (outcome === 'returned' && routes.length > 0 && lossRule === undefined)
      world.violate('routing', `${message.id} is returned although it has a queue`);
    return message;
  }

  /** Starts a client that publishes bursts until the faults end, without waiting for each confirm. */
  produce(next: () => Publish, { pauseMs, burst }: { pauseMs: number; burst: number }): void {
    const world = this.#world;
    const use = async (connection: Connection): Promise<void> => {
      const channel = await this.confirming(connection);
      const published: Promise<unknown>[] = [];
      while (!world.isEnding) {
        for (let left = 1 + world.random.below(burst); left > 0; left--)
          published.push(this.publish(channel, next()));
        await channel.during(world.nap(world.random.below(2 * pauseMs)));
      }
      await channel.during(Promise.all(published));
    };
    this.keep(use, () => world.isEnding);
  }

  /** Starts a client that consumes until the end. */
  drain(subscription: Subscription): void {
    this.keep(async (connection) => {
      const channel = await connection.channel();
      await this.consume(channel, subscription);
      await channel.during(this.#world.over);
    });
  }

  /** Resolves with the consumer's tag and its reader. */
  async consume(
    channel: Channel,
    subscription: Subscription,
  ): Promise<{ consumerTag: string; reader: Reader }> {
    const { prefetch, args } = subscription;
    const consumerTag = `t${++this.#numbers}`;
    if (prefetch > 0) await channel.call('basic.qos', { prefetchCount: prefetch });
    const reader = this.subscribe(channel, consumerTag, subscription);
    await channel.call('basic.consume', { queue: reader.queue, consumerTag, ...args });
    return { consumerTag, reader };
  }

  /** Handles the deliveries for a consumer tag, or for basic.get if it is empty. */
  subscribe(channel: Channel, consumerTag: string, subscription: Subscription): Reader {
    const world = this.#world;
    const { model, queue = model.name, prefetch, args, onCancel } = subscription;
    const { handle = (holding) => this.later(holding, 'acknowledged') } = subscription;
    const reader: Reader = { channel, model, queue, prefetch, held: new Set() };
    world.messages.readersOf(model).push(reader);
    channel.subscribers.set(consumerTag, {
      onDelivery: (delivery) => {
        const holding = world.messages.delivered(reader, delivery);
        if (args?.noAck === true) {
          world.messages.settled(holding, 'acknowledged');
          return;
        }
        if (reader.held.add(holding).size > prefetch && prefetch > 0 && channel.isOpen)
          world.violate('prefetch', `${channel.name} holds ${reader.held.size} messages of ${queue}`);
        handle(holding);
      },
      onCancel: () => {
        reader.cancelledAt ??= world.time.now;
        if (onCancel !== undefined) onCancel();
        else if (channel.connection.isSafe)
          world.violate('clients', `the consumer of ${queue} on ${channel.name} is cancelled`);
        else channel.connection.abort();
      },
    });
    return reader;
  }

  /** Cancels the consumer, and resolves when it has settled what it holds. */
  async cancel({ consumerTag, reader }: { consumerTag: string; reader: Reader }): Promise<void> {
    const { channel, held } = reader;
    reader.cancelledAt ??= this.#world.time.now;
    await channel.call('basic.cancel', { consumerTag });
    while (held.size > 0) await channel.during(this.#world.calls.pause(RECONNECT_MS));
  }

  /** Leaves in one of the ways that clients do. */
  async leave(consumer: { consumerTag: string; reader: Reader }): Promise<void> {
    const { channel } = consumer.reader;
    const { connection } = channel;
    const ways = [
      () => this.cancel(consumer),
      () => channel.close(),
      () => connection.close(),
      async () => connection.abort(),
    ];
    await this.#world.pick(ways)();
  }

  /** Most messages are held briefly, and some for longer than a change of leader takes. */
  hold(): Promise<void> {
    const world = this.#world;
    const { random } = world;
    return world.nap(!world.isEnding && random.chance(0.2) ? random.below(1_200) : random.below(15));
  }

  later(
    holding: Holding,
    how: 'acknowledged' | 'requeued' | 'rejected',
    after: Promise<unknown> = this.hold(),
  ): void {
    void after.then(() => this.settle(holding, how));
  }

  settle(holding: Holding, how: 'acknowledged' | 'requeued' | 'rejected'): void {
    const world = this.#world;
    const { reader, delivery, message } = holding;
    const { channel, queue } = reader;
    if (!channel.isOpen) return;
    world.tell(`${channel.name} has ${how} ${message.id}`);
    if (world.lacksLeader(queue))
      world.reach(
        how === 'requeued'
          ? 'a requeue during a change of leader'
          : 'an acknowledgement during a change of leader',
      );
    else if (world.epochOf(queue) !== holding.epoch && channel.connection.isSafe)
      world.reach(
        world.isPlanned ? 'a message is held across a hand-over' : 'a message is held across a failover',
      );
    reader.held.delete(holding);
    world.messages.settled(holding, how);
    if (how === 'acknowledged') channel.send('basic.ack', { deliveryTag: delivery.tag });
    else channel.send('basic.reject', { deliveryTag: delivery.tag, requeue: how === 'requeued' });
  }

  /** The counts of a queue, or the code with which the broker refuses to tell them. */
  async inspect(
    connection: Connection,
    queue: string,
  ): Promise<{ messageCount: number; consumerCount: number } | number> {
    const answer = await connection.ask('queue.declare', { queue, passive: true }, 404, 405);
    if (typeof answer === 'number') return answer;
    if (answer.name !== 'queue.declare-ok') throw new Error(`queue.declare is answered with ${answer.name}`);
    return answer.args;
  }
}

/** A promise that a callback resolves. */
export function signal(): { readonly promise: Promise<unknown>; readonly fire: () => void } {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  return { promise, fire: () => resolve(undefined) };
}
