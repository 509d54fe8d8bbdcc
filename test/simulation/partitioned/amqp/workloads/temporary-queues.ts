import { Closed, table, type Connection } from '../client.ts';
import type { Subscription } from '../clients.ts';
import type { QueueModel } from '../ledger.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const EXPIRES_MS = 400;
/** In this time without a fault, a node has recorded that it has a consumer of an auto-delete queue. */
const RECORD_MS = 150;
const NOTICE_MS = 200;
const UNUSED: QueueModel = { name: 'a temporary queue' };

/** Exclusive, auto-delete and expiring queues stay while they are used on any node, and go afterwards, also if their client's node fails. */
export class TemporaryQueues implements Workload {
  readonly #world: AmqpWorld;
  /** The queues that the broker may keep, because a fault has kept it from learning of their consumers. */
  readonly #doubtful = new Set<string>();
  #queues = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  setUp(): Promise<void> {
    return Promise.resolve();
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    const isDone = (): boolean => world.isEnding;
    for (let i = 0; i < 2; i++) clients.keep((connection) => this.#exclusive(connection), isDone);
    for (let i = 0; i < 2; i++)
      clients.keep((one) => clients.attempt((other) => this.#autoDelete(one, other)), isDone);
    clients.keep((one) => clients.attempt((other) => this.#expiring(one, other)), isDone);
  }

  async cleanUp(): Promise<void> {
    await this.#world.clients.insist(async (connection) => {
      for (const queue of this.#doubtful) await connection.ask('queue.delete', { queue });
    });
  }

  async #exclusive(owner: Connection): Promise<void> {
    const world = this.#world;
    const { clients, random } = world;
    const queue = `exclusive-${++this.#queues}`;
    const channel = await owner.channel();
    await channel.call('queue.declare', { queue, exclusive: true });
    await channel.during(world.nap(random.below(3_000))).finally(() => {
      if (!owner.isUntroubled) world.reach('the node of an exclusive queue fails');
    });
    if (!owner.isUntroubled) await channel.during(world.recovered());
    await clients.attempt(async (other) => {
      const before = await clients.inspect(other, queue);
      if (before === 404) await this.#requireClosed(owner, queue);
      if (before !== 405 && owner.isSafe)
        world.violate('definitions', `${queue} is not locked, and has the answer ${JSON.stringify(before)}`);
      if (random.chance(0.5)) {
        owner.abort();
        return;
      }
      await owner.close();
      const after = await clients.inspect(other, queue);
      if (
        after !== 404 &&
        owner.isSafe &&
        world.isPlanned &&
        !world.hosts.some(({ isAlive, isStopping }) => isAlive && isStopping)
      )
        world.violate('definitions', `${queue} has outlived its connection`);
    });
  }

  async #autoDelete(one: Connection, other: Connection): Promise<void> {
    const world = this.#world;
    const { clients, random } = world;
    const queue = `auto-delete-${++this.#queues}`;
    const subscription = (connection: Connection): Subscription => ({
      model: UNUSED,
      queue,
      prefetch: 1,
      onCancel: () => world.calls.supervise(this.#requireClosed(connection, queue)),
    });
    this.#doubtful.add(queue);
    await one.ask('queue.declare', { queue, autoDelete: true });
    const first = await clients.consume(await one.channel(), subscription(one));
    const second = await clients
      .consume(await other.channel(), subscription(other))
      .catch((error: unknown) => {
        if (error instanceof Closed && error.code === 404 && !one.isSafe) return undefined;
        throw error;
      });
    if (second === undefined) return;
    const wasHealthy = world.unhealthy() === undefined;
    await world.calls.pause(RECORD_MS);
    if (wasHealthy && world.unhealthy() === undefined && one.isSafe && other.isSafe)
      this.#doubtful.delete(queue);
    await world.nap(random.below(1_000));
    await clients.leave(first);
    await second.reader.channel.during(world.nap(random.below(1_000)));
    const counts = await clients.attempt((third) => clients.inspect(third, queue));
    if (typeof counts === 'number' && other.isSafe)
      world.violate('definitions', `${queue} is deleted although it has a consumer`);
    await clients.leave(second);
  }

  /** A client loses its queue only if its node has been taken off the list, and that node must then close its connection. */
  async #requireClosed(connection: Connection, queue: string): Promise<void> {
    const world = this.#world;
    if (!connection.isSafe) {
      await world.recovered();
      await world.calls.pause(NOTICE_MS);
      if (!connection.isOpen || world.unhealthy() !== undefined) return;
    }
    world.violate('definitions', `${queue} is deleted although ${connection.name} uses it`);
  }

  /** The broker's cancellation of the consumer would be the violation. */
  async #expiring(one: Connection, other: Connection): Promise<void> {
    const world = this.#world;
    const queue = `expiring-${++this.#queues}`;
    const channel = await other.channel();
    await one.ask('queue.declare', { queue, arguments: table({ 'x-expires': EXPIRES_MS }) });
    await world.calls.pause(world.random.below(EXPIRES_MS * 1.2));
    try {
      await world.clients.consume(channel, { model: UNUSED, queue, prefetch: 1 });
    } catch (error) {
      if (error instanceof Closed && error.code === 404) return;
      throw error;
    }
    await channel.during(world.calls.pause(world.random.below(4 * EXPIRES_MS)));
  }
}
