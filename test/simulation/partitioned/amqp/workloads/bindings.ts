import { CONTROLLER } from '../../../../../src/core/ports/peer-partitions.ts';
import { table, type Connection } from '../client.ts';
import type { QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const BOUND: QueueModel = { name: 'bound' };
const UNBOUND: QueueModel = { name: 'unbound' };
/** The first returns what it cannot route, and the second has an alternate exchange. */
const EXCHANGES = ['plain', 'with-alternate'] as const;

/** One client changes a binding, and another publishes as soon as that is confirmed. The change must hold on every node. */
export class Bindings implements Workload {
  readonly #world: AmqpWorld;
  #keys = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    const [plain, withAlternate] = EXCHANGES;
    await connection.ask('exchange.declare', { exchange: 'alternate', type: 'fanout', durable: true });
    await connection.ask('exchange.declare', { exchange: plain, type: 'direct', durable: true });
    const alternate = table({ 'alternate-exchange': 'alternate' });
    await connection.ask('exchange.declare', {
      exchange: withAlternate,
      type: 'topic',
      durable: true,
      arguments: alternate,
    });
    for (const { name } of [BOUND, UNBOUND]) await this.#world.clients.declare(connection, name);
    await connection.ask('queue.bind', { queue: UNBOUND.name, exchange: 'alternate' });
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    for (const model of [BOUND, UNBOUND]) clients.drain({ model, prefetch: 10 });
    const use = (operator: Connection) => clients.attempt((publisher) => this.#change(operator, publisher));
    for (let i = 0; i < 2; i++) clients.keep(use, () => world.isEnding);
  }

  async #change(operator: Connection, publisher: Connection): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    const channel = await clients.confirming(publisher);
    for (let round = 0; round < 4 && !world.isEnding; round++) {
      const route = { exchange: world.pick(EXCHANGES), routingKey: `k${++this.#keys}` };
      const binding = { ...route, queue: BOUND.name };
      await world.faults.provoke(CONTROLLER);
      if (world.leaderOf(CONTROLLER) === undefined)
        world.reach('a change of definitions while the controller has no leader');
      await operator.ask('queue.bind', binding);
      const first = await clients.publish(channel, { ...route, routes: [[BOUND]] });
      if (first.outcome !== 'confirmed') return;
      await operator.ask('queue.unbind', binding);
      const isReturned = route.exchange === EXCHANGES[0];
      const { id, outcome } = await clients.publish(channel, {
        ...route,
        routes: isReturned ? [] : [[UNBOUND]],
      });
      if (isReturned && outcome === 'confirmed')
        world.violate('routing', `${id} is not returned although it has no queue`);
      await world.nap(world.random.below(200));
    }
  }
}
