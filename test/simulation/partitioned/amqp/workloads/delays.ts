import { CONTROLLER } from '../../../../../src/core/ports/peer-partitions.ts';
import { WALL_OFFSET_MS_MAX } from '../../../disasters.ts';
import { table, type Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const EXCHANGE = 'later';
const DUE: QueueModel = { name: 'due' };
const DELAY_MS = 1_500;

/**
 * Messages wait in a delayed exchange. Half of them have no binding when they are published, so the controller's worker routes them
 * when they are due.
 */
export class Delays implements Workload {
  readonly #world: AmqpWorld;
  #keys = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    const type = table({ 'x-delayed-type': 'direct' });
    await connection.ask('exchange.declare', {
      exchange: EXCHANGE,
      type: 'x-delayed-message',
      durable: true,
      arguments: type,
    });
    await this.#world.clients.declare(connection, DUE.name);
    await connection.ask('queue.bind', { queue: DUE.name, exchange: EXCHANGE, routingKey: 'bound' });
  }

  start(): void {
    const world = this.#world;
    const { clients, time } = world;
    const handle = (holding: Holding): void => {
      const { id, sentAt } = holding.message;
      if (time.now - sentAt < DELAY_MS * 0.9 - this.#skewMs())
        world.violate('routing', `${id} is delivered before its delay has ended`);
      clients.settle(holding, 'acknowledged');
    };
    clients.drain({ model: DUE, prefetch: 10, handle });
    for (let i = 0; i < 2; i++)
      clients.keep(
        (connection) => this.#publish(connection),
        () => world.isEnding,
      );
  }

  async #publish(connection: Connection): Promise<void> {
    const world = this.#world;
    const { clients, time } = world;
    const channel = await clients.confirming(connection);
    const properties = { headers: table({ 'x-delay': DELAY_MS }) };
    const route = { exchange: EXCHANGE, routingKey: `k${++this.#keys}` };
    await clients.publish(channel, { exchange: EXCHANGE, routingKey: 'bound', properties, routes: [[DUE]] });
    const message = world.messages.add(channel, [[DUE]]);
    const outcome = await channel.publish(route, message.id, properties);
    if (outcome !== 'unknown') message.answeredAt = time.now;
    await connection.ask('queue.bind', { ...route, queue: DUE.name });
    // Without a binding, it is dropped when it is due.
    if (outcome === 'confirmed' && time.now - message.sentAt < DELAY_MS * 0.9 - this.#skewMs()) {
      world.messages.answered(message, outcome);
      const epoch = world.epochOfPartition(CONTROLLER);
      time.after(DELAY_MS / 2, () => {
        if (world.epochOfPartition(CONTROLLER) !== epoch)
          world.reach('a delayed message waits across a change of the controller');
      });
    }
    await world.nap(world.random.below(400));
  }

  /** A delay ends by the clock of whichever node leads its queue then. */
  #skewMs(): number {
    const { machines, weather, time } = this.#world;
    if (weather === 'chaos') return 2 * WALL_OFFSET_MS_MAX;
    const clocks = machines.map(({ faults }) => time.now * faults.rate + faults.wallOffsetMs);
    return Math.max(...clocks) - Math.min(...clocks);
  }
}
