import type { Connection } from '../client.ts';
import { signal } from '../clients.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const PREFETCH = 4;
const FILL_MS = 3_000;
const ORDERED: readonly QueueModel[] = ['sole-a', 'sole-b'].map((name) => ({ name, order: 'order' }));
const UNACKNOWLEDGED: QueueModel = { name: 'sole-no-ack', isNoAck: true, mayRepeat: true };
const QUEUES = [...ORDERED, UNACKNOWLEDGED];

/** Each queue has one consumer. Publishes go to one queue, or through a fanout exchange to all of them. */
export class SoleConsumers implements Workload {
  readonly #world: AmqpWorld;
  /** While it is set, the consumers acknowledge nothing. */
  #gate: Promise<unknown> | undefined;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  /** A transient exchange lasts as long as one node does. */
  async setUp(connection: Connection): Promise<void> {
    await connection.ask('exchange.declare', {
      exchange: 'all',
      type: 'fanout',
      durable: this.#world.weather === 'chaos',
    });
    for (const { name: queue } of QUEUES) {
      await this.#world.clients.declare(connection, queue);
      await connection.ask('queue.bind', { queue, exchange: 'all' });
    }
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    const next = () => {
      const model = world.pick(QUEUES);
      if (world.random.chance(0.2)) return { exchange: 'all', routes: QUEUES.map((one) => [one]) };
      return { routingKey: model.name, routes: [[model]] };
    };
    for (const pauseMs of [60, 200]) clients.produce(next, { pauseMs, burst: 3 });
    const handle = (holding: Holding): void =>
      clients.later(holding, 'acknowledged', this.#gate ?? clients.hold());
    for (const model of ORDERED) clients.drain({ model, prefetch: PREFETCH, handle });
    clients.drain({ model: UNACKNOWLEDGED, prefetch: 0, args: { noAck: true } });
  }

  /** Checks that no consumer has lost a part of its prefetch, and that every node counts what is left. */
  async check(): Promise<void> {
    const world = this.#world;
    const { clients, messages, calls, time } = world;
    const gate = signal();
    this.#gate = gate.promise;
    for (const model of ORDERED) {
      await clients.insist(async (connection) => {
        const channel = await clients.confirming(connection);
        const publish = { routingKey: model.name, routes: [[model]] };
        await Promise.all(Array.from({ length: PREFETCH + 1 }, () => clients.publish(channel, publish)));
      });
      const isFull = (): boolean =>
        messages.readersOf(model).some(({ held, channel }) => channel.isOpen && held.size === PREFETCH);
      for (const endsAt = time.now + FILL_MS; !isFull() && time.now < endsAt;) await calls.pause(10);
      if (!isFull())
        world.violate('prefetch', `the consumer of ${model.name} gets fewer messages than its prefetch`);
      if (world.weather === 'chaos') continue;
      for (const host of world.serving) {
        const counts = await clients.attempt((connection) => clients.inspect(connection, model.name), {
          host,
        });
        if (typeof counts !== 'object' || counts.messageCount !== 1 || counts.consumerCount !== 1)
          world.violate(
            'definitions',
            `${host.id} counts ${JSON.stringify(counts)}, and not one message and one consumer`,
          );
      }
    }
    gate.fire();
  }
}
