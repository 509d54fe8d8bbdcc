import type { Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const PREFETCH = 4;
const QUEUES: readonly QueueModel[] = ['shared-a', 'shared-b', 'shared-c'].map((name) => ({
  name,
  order: 'order with a shared prefetch',
}));

/** One channel consumes several queues with a global prefetch, as Celery does. Bursts give the queues a backlog. */
export class SharedPrefetch implements Workload {
  readonly #world: AmqpWorld;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    for (const { name } of QUEUES) await this.#world.clients.declare(connection, name);
  }

  start(): void {
    const world = this.#world;
    const next = () => {
      const model = world.pick(QUEUES);
      return { routingKey: model.name, routes: [[model]] };
    };
    world.clients.produce(next, { pauseMs: 500, burst: 50 });
    world.clients.keep((connection) => this.#consume(connection));
  }

  async #consume(connection: Connection): Promise<void> {
    const world = this.#world;
    const { clients, random } = world;
    const channel = await connection.channel();
    let held = 0;
    const handle = (holding: Holding): void => {
      if (++held === PREFETCH) world.reach('a shared prefetch is exhausted');
      if (held > PREFETCH && channel.isOpen)
        world.violate('prefetch', `${channel.name} holds ${held} messages`);
      const worked = random.chance(0.1) ? clients.hold() : world.calls.pause(random.next() * 7);
      void worked.then(() => {
        held--;
        clients.settle(holding, 'acknowledged');
      });
    };
    await channel.call('basic.qos', { prefetchCount: PREFETCH, global: true });
    for (const model of QUEUES) await clients.consume(channel, { model, prefetch: 0, handle });
    await channel.during(world.over);
  }
}
