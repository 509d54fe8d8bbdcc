import { Closed, type Connection } from '../client.ts';
import { leftAt, type QueueModel, type Reader } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const EXCLUSIVE: QueueModel = { name: 'exclusive-use', order: 'order' };

/** Three consumers stand by for one single active consumer's place, and two try to be a queue's exclusive consumer. */
export class SingleConsumers implements Workload {
  readonly #world: AmqpWorld;
  readonly #single: QueueModel;
  #owner: Reader | undefined;

  constructor(world: AmqpWorld) {
    this.#world = world;
    const isQuorum = world.random.chance(0.5);
    this.#single = {
      name: 'single',
      order: 'order',
      isSingle: true,
      ...(isQuorum && { deliveryLimit: 1_000 }),
    };
  }

  async setUp(connection: Connection): Promise<void> {
    const { name, deliveryLimit } = this.#single;
    await this.#world.clients.declare(connection, EXCLUSIVE.name);
    await this.#world.clients.declare(connection, name, {
      'x-single-active-consumer': true,
      ...(deliveryLimit !== undefined && { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit }),
    });
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    for (const model of [this.#single, EXCLUSIVE])
      clients.produce(() => ({ routingKey: model.name, routes: [[model]] }), { pauseMs: 120, burst: 2 });
    for (let i = 0; i < 3; i++) clients.keep((connection) => this.#standBy(connection));
    for (let i = 0; i < 2; i++) clients.keep((connection) => this.#compete(connection));
  }

  async #standBy(connection: Connection): Promise<void> {
    const world = this.#world;
    const channel = await connection.channel();
    const consumer = await world.clients.consume(channel, { model: this.#single, prefetch: 3 });
    await channel.during(this.#stay());
    await world.clients.leave(consumer);
  }

  async #compete(connection: Connection): Promise<void> {
    const world = this.#world;
    const channel = await connection.channel();
    try {
      const consumer = await world.clients.consume(channel, {
        model: EXCLUSIVE,
        prefetch: 3,
        args: { exclusive: true },
      });
      const owner = this.#owner;
      const epoch = world.epochOf(EXCLUSIVE.name);
      if (
        owner !== undefined &&
        leftAt(owner) === Infinity &&
        owner.channel.connection.isSafe &&
        connection.isSafe
      )
        world.violate('active', `${channel.name} is an exclusive consumer beside ${owner.channel.name}`);
      this.#owner = consumer.reader;
      await channel.during(this.#stay()).catch((error: unknown) => {
        if (error instanceof Closed && error.code === 403 && connection.isSafe)
          world.violate('active', `${channel.name} has lost its place as the exclusive consumer`);
        throw error;
      });
      if (epoch !== world.epochOf(EXCLUSIVE.name))
        world.reach('an exclusive consumer stays across a change of leader');
      await world.clients.leave(consumer);
    } catch (error) {
      if (!(error instanceof Closed) || error.code !== 403) throw error;
      await world.untilChange(400);
    }
  }

  #stay(): Promise<unknown> {
    const world = this.#world;
    return world.isEnding
      ? world.over
      : Promise.race([world.over, world.calls.pause(500 + world.random.below(5_000))]);
  }
}
