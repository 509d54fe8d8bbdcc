import { Closed, type Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const PREFETCH = 4;
const TURN_MAX = 6;

/** Consumers take short turns on two queues with a backlog, and leave while messages are on their way to them. */
export class Turns implements Workload {
  readonly #world: AmqpWorld;
  readonly #single: QueueModel;
  readonly #exclusive: QueueModel = { name: 'turns-exclusive', order: 'order at a hand-over' };

  constructor(world: AmqpWorld) {
    this.#world = world;
    const limit = world.random.chance(0.5) && { deliveryLimit: 1_000 };
    this.#single = { name: 'turns-single', order: 'order at a hand-over', isSingle: true, ...limit };
  }

  async setUp(connection: Connection): Promise<void> {
    const { name, deliveryLimit } = this.#single;
    await this.#world.clients.declare(connection, this.#exclusive.name);
    await this.#world.clients.declare(connection, name, {
      'x-single-active-consumer': true,
      ...(deliveryLimit !== undefined && { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit }),
    });
  }

  start(): void {
    const { clients } = this.#world;
    for (const model of [this.#single, this.#exclusive]) {
      clients.produce(() => ({ routingKey: model.name, routes: [[model]] }), { pauseMs: 600, burst: 14 });
      for (let i = 0; i < 3; i++) clients.keep((connection) => this.#takeTurn(connection, model));
    }
  }

  /** Each acknowledgement makes the leader send another message, which the consumer's leaving then crosses. */
  async #takeTurn(connection: Connection, model: QueueModel): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    const channel = await connection.channel();
    const turn = Promise.withResolvers<undefined>();
    let left = 1 + world.random.below(TURN_MAX);
    const handle = (holding: Holding): void => {
      clients.settle(holding, 'acknowledged');
      if (--left === 0 && !world.isEnding) turn.resolve(undefined);
    };
    try {
      const args = { exclusive: model === this.#exclusive };
      const consumer = await clients.consume(channel, { model, prefetch: PREFETCH, args, handle });
      await channel.during(Promise.race([turn.promise, world.over]));
      await clients.leave(consumer);
    } catch (error) {
      if (!(error instanceof Closed) || error.code !== 403) throw error;
      await world.untilChange(200);
    }
  }
}
