import type { Connection } from '../client.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const ORDERED: QueueModel = { name: 'waiting-ordered', order: 'order' };
const SHARED: QueueModel = { name: 'waiting-shared', deliveryLimit: 100 };
const UNACKNOWLEDGED: QueueModel = { name: 'waiting-no-ack', isNoAck: true };
export const WAITING_QUEUES = [ORDERED, SHARED, UNACKNOWLEDGED];
const PREFETCH = 10;

/**
 * Publishers wait for each confirm, and consumers for the next message. So most messages are dispatched before they are stored, and
 * confirmed by their acknowledgement.
 */
export class WaitingConsumers implements Workload {
  readonly #world: AmqpWorld;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    for (const { name, deliveryLimit } of WAITING_QUEUES) {
      const quorum = { 'x-queue-type': 'quorum', 'x-delivery-limit': deliveryLimit };
      await this.#world.clients.declare(connection, name, deliveryLimit === undefined ? {} : quorum);
    }
  }

  start(): void {
    const world = this.#world;
    const { clients, random } = world;
    const work = (): Promise<unknown> => (random.chance(0.85) ? Promise.resolve() : clients.hold());
    const acknowledge = (holding: Holding): void => clients.later(holding, 'acknowledged', work());
    const mayRequeue = (holding: Holding): void =>
      clients.later(holding, random.chance(0.1) ? 'requeued' : 'acknowledged', work());
    clients.drain({ model: ORDERED, prefetch: PREFETCH, handle: acknowledge });
    clients.drain({ model: SHARED, prefetch: PREFETCH, handle: mayRequeue });
    clients.drain({ model: SHARED, prefetch: PREFETCH, handle: mayRequeue });
    clients.drain({ model: UNACKNOWLEDGED, prefetch: 0, args: { noAck: true } });
    for (const model of WAITING_QUEUES)
      clients.keep(
        (connection) => this.#publish(connection, model),
        () => world.isEnding,
      );
  }

  async #publish(connection: Connection, model: QueueModel): Promise<void> {
    const world = this.#world;
    const { clients, random } = world;
    const channel = await clients.confirming(connection);
    while (!world.isEnding) {
      await clients.publish(channel, { routingKey: model.name, routes: [[model]] });
      await channel.during(world.calls.pause(random.below(random.chance(0.2) ? 100 : 10)));
    }
  }
}
