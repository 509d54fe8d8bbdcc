import { CONTROLLER } from '../../../../../src/core/ports/peer-partitions.ts';
import { Closed, table, type Connection } from '../client.ts';
import { signal, type Publish } from '../clients.ts';
import type { Holding, QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const EXCHANGE = 'orders';
const EXPIRING = 'expiring-orders';
const SPARE: QueueModel = { name: 'unrouted-orders' };

/**
 * An operator replaces a queue again and again, and deletes the old one with `if-empty` while messages and dead letters are on their
 * way to it. Each must be delivered, returned or passed to the alternate exchange. With a version of RabbitMQ, the deletion drops those that are unacknowledged.
 */
export class Deletions implements Workload {
  readonly #world: AmqpWorld;
  readonly #hasAlternate: boolean;
  readonly #retired: QueueModel;
  #isDeleting = false;

  constructor(world: AmqpWorld) {
    this.#world = world;
    this.#retired = { name: 'orders-v*', dropsHeld: world.hasVersion };
    this.#hasAlternate = world.random.chance(0.5);
  }

  async setUp(connection: Connection): Promise<void> {
    const { clients } = this.#world;
    const alternate = table({ 'alternate-exchange': this.#hasAlternate ? 'unrouted' : undefined });
    await connection.ask('exchange.declare', {
      exchange: EXCHANGE,
      type: 'fanout',
      durable: true,
      arguments: alternate,
    });
    await connection.ask('exchange.declare', { exchange: 'unrouted', type: 'fanout', durable: true });
    await clients.declare(connection, SPARE.name);
    await connection.ask('queue.bind', { queue: SPARE.name, exchange: 'unrouted' });
    await clients.declare(connection, EXPIRING, { 'x-message-ttl': 10, 'x-dead-letter-exchange': EXCHANGE });
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    const next = (): Publish => {
      if (this.#isDeleting) world.reach('a publish meets a deletion');
      const lossRule = 'loss at a deletion';
      if (!this.#hasAlternate) return { exchange: EXCHANGE, routes: [[this.#retired]], lossRule };
      const to = world.random.chance(0.3) ? { routingKey: EXPIRING } : { exchange: EXCHANGE };
      return { ...to, routes: [[this.#retired, SPARE]], lossRule };
    };
    for (let i = 0; i < 2; i++) clients.produce(next, { pauseMs: 90, burst: 1 });
    const handle = (holding: Holding): void => {
      world.reach('a publish reaches the alternate exchange');
      clients.settle(holding, 'acknowledged');
    };
    clients.drain({ model: SPARE, prefetch: 10, handle });
    world.calls.supervise(this.#replaceQueues());
  }

  async #replaceQueues(): Promise<void> {
    const world = this.#world;
    const { clients, random } = world;
    for (let round = 0; !world.isEnding; round++) {
      const queue = `orders-v${round}`;
      const state = { isDeleted: false };
      const deleted = signal();
      await clients.insist(async (connection) => {
        await clients.declare(connection, queue);
        await connection.ask('queue.bind', { queue, exchange: EXCHANGE });
      });
      clients.keep(
        (connection) => this.#consume(connection, queue, deleted.promise),
        () => state.isDeleted,
      );
      await (random.chance(0.3) ? world.untilChange(500) : world.calls.pause(random.below(150)));
      await clients.insist((connection) => this.#delete(connection, queue));
      state.isDeleted = true;
      deleted.fire();
    }
  }

  async #consume(connection: Connection, queue: string, deleted: Promise<unknown>): Promise<void> {
    const { clients, calls, random } = this.#world;
    const channel = await connection.channel();
    const handle = (holding: Holding): void =>
      clients.later(holding, 'acknowledged', calls.pause(random.below(10)));
    try {
      await clients.consume(channel, {
        model: this.#retired,
        queue,
        prefetch: 5,
        handle,
        onCancel: () => undefined,
      });
    } catch (error) {
      if (error instanceof Closed && error.code === 404) return;
      throw error;
    }
    await channel.during(deleted);
  }

  async #delete(connection: Connection, queue: string): Promise<void> {
    const world = this.#world;
    for (;;) {
      await world.faults.provoke(world.partitionOf(queue));
      const epoch = world.epochOf(queue);
      const partition = world.partitionOf(queue);
      const lackedLeader = world.lacksLeader(queue) || world.leaderOf(CONTROLLER) === undefined;
      this.#isDeleting = true;
      const answer = await connection.ask('queue.delete', { queue, ifEmpty: true }, 406);
      this.#isDeleting = false;
      if (lackedLeader || epoch !== world.epochOfPartition(partition))
        world.reach(world.isPlanned ? 'a deletion during a hand-over' : 'a deletion during a failover');
      if (answer !== 406) return;
      await world.nap(world.random.below(30));
    }
  }
}
