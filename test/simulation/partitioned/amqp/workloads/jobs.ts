import type { Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

/** Workers compete for a quorum queue with a delivery limit. They fail jobs, come and go, and one polls with basic.get. */
export class Jobs implements Workload {
  readonly #world: AmqpWorld;
  readonly #jobs: QueueModel;
  readonly #dead: QueueModel;

  constructor(world: AmqpWorld) {
    this.#world = world;
    this.#jobs = { name: 'jobs', deliveryLimit: 1 + world.random.below(2) };
    this.#dead = { name: 'dead-jobs', source: this.#jobs };
  }

  async setUp(connection: Connection): Promise<void> {
    const { clients, random } = this.#world;
    await connection.ask('exchange.declare', { exchange: 'dead', type: 'fanout', durable: true });
    await clients.declare(connection, this.#dead.name);
    await connection.ask('queue.bind', { queue: this.#dead.name, exchange: 'dead' });
    await clients.declare(connection, this.#jobs.name, {
      'x-queue-type': 'quorum',
      'x-delivery-limit': this.#jobs.deliveryLimit,
      'x-dead-letter-exchange': 'dead',
      ...(random.chance(0.5) && {
        'x-dead-letter-strategy': 'at-least-once',
        'x-overflow': 'reject-publish',
      }),
    });
  }

  start(): void {
    const world = this.#world;
    const { clients, random } = world;
    const model = this.#jobs;
    const handle = (holding: Holding): void =>
      clients.later(
        holding,
        random.chance(0.6) ? 'acknowledged' : random.chance(0.8) ? 'requeued' : 'rejected',
      );
    clients.produce(() => ({ routingKey: model.name, routes: [[model, this.#dead]] }), {
      pauseMs: 100,
      burst: 3,
    });
    clients.drain({ model: this.#dead, prefetch: 5 });
    clients.drain({ model, prefetch: 3, handle });
    clients.keep(
      async (connection) => {
        const channel = await connection.channel();
        const consumer = await clients.consume(channel, { model, prefetch: 2, handle });
        await channel.during(world.nap(random.below(1_500)));
        await clients.leave(consumer);
      },
      () => world.isEnding,
    );
    clients.keep(
      async (connection) => {
        const channel = await connection.channel();
        clients.subscribe(channel, '', { model, prefetch: 0, handle });
        while (!world.isEnding) {
          await channel.call('basic.get', { queue: model.name });
          await channel.during(world.nap(random.below(300)));
        }
      },
      () => world.isEnding,
    );
  }
}
