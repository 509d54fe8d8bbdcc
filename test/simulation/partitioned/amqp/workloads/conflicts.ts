import { pause } from '../../../../../src/cluster/held-calls.ts';
import { CONTROLLER } from '../../../../../src/core/ports/peer-partitions.ts';
import { table, type Connection } from '../client.ts';
import type { Host } from '../host.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

type Race = (one: Connection, other: Connection, name: string) => Promise<void>;

/** Two clients, usually on different nodes, make conflicting changes at the same moment. The outcome must be that of one order. */
export class Conflicts implements Workload {
  readonly #world: AmqpWorld;
  #races = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    await connection.ask('exchange.declare', { exchange: 'races', type: 'direct', durable: true });
  }

  start(): void {
    const world = this.#world;
    const { clients } = world;
    if (world.isPlanned) world.calls.supervise(this.#takeLocks());
    const races: readonly Race[] = [
      (...race) => this.#declareExclusive(...race),
      (...race) => this.#declareDifferently(...race),
      (...race) => this.#consumeAndDeleteUnused(...race),
      (...race) => this.#consumeAndDeleteUnused(...race),
      (...race) => this.#bindAndDelete(...race),
    ];
    const run = async (one: Connection, other: Connection): Promise<void> => {
      const name = `race-${++this.#races}`;
      await world.faults.provoke(CONTROLLER);
      await world.pick(races)(one, other, name);
      await world.nap(world.random.below(100));
    };
    clients.keep(
      (one) => clients.attempt((other) => run(one, other)),
      () => world.isEnding,
    );
  }

  /** A compare-and-set hides most races, so the locks are also tried directly. They end with the controller's leader. */
  async #takeLocks(): Promise<void> {
    const world = this.#world;
    const holders = new Map<Host, number>();
    const hold = async (host: Host): Promise<void> => {
      const epoch = world.epochOfPartition(CONTROLLER);
      for (const [other, otherEpoch] of holders)
        if (otherEpoch === epoch && other.isAlive && world.unhealthy() === undefined)
          world.violate('definitions', `${host.id} and ${other.id} hold the same lock`);
      holders.set(host, epoch);
      await pause(host.member.process.clock, 15);
      holders.delete(host);
    };
    while (!world.isEnding) {
      for (const host of world.serving)
        world
          .on(host, ({ topology }) => topology.sharing.locks.run({ exclusive: ['probe'] }, () => hold(host)))
          .catch(() => undefined);
      await world.calls.pause(100 + world.random.below(200));
    }
  }

  /** Starts both within a few milliseconds, and resolves with whether each has succeeded. */
  async #race(...requests: readonly (() => Promise<unknown>)[]): Promise<readonly boolean[]> {
    const { calls, random } = this.#world;
    const spanMs = random.chance(0.5) ? 4 : 60;
    const answers = requests.map((ask) => calls.pause(random.next() * spanMs).then(ask));
    await Promise.allSettled(answers);
    return (await Promise.all(answers)).map((answer) => typeof answer !== 'number');
  }

  #requireOne(wins: readonly boolean[], what: string): void {
    const count = wins.filter(Boolean).length;
    if (count !== 1) this.#world.violate('definitions', `${count} of two clients could ${what}`);
  }

  async #declareExclusive(one: Connection, other: Connection, queue: string): Promise<void> {
    const wins = await this.#race(
      ...[one, other].map((client) => () => client.ask('queue.declare', { queue, exclusive: true }, 405)),
    );
    if (one.isSafe && other.isSafe) this.#requireOne(wins, `declare the exclusive queue ${queue}`);
  }

  async #declareDifferently(one: Connection, other: Connection, name: string): Promise<void> {
    const isQueue = this.#world.random.chance(0.5);
    const declare = (client: Connection, i: number) => () =>
      isQueue
        ? client.ask(
            'queue.declare',
            { queue: name, durable: true, arguments: table({ 'x-max-length': 1 + i }) },
            406,
          )
        : client.ask('exchange.declare', { exchange: name, type: i === 0 ? 'direct' : 'topic' }, 406);
    const wins = await this.#race(...[one, other].map(declare));
    if (one.isSafe && other.isSafe) this.#requireOne(wins, `declare ${name} in their own way`);
    await (isQueue
      ? one.ask('queue.delete', { queue: name })
      : one.ask('exchange.delete', { exchange: name }));
  }

  async #consumeAndDeleteUnused(one: Connection, other: Connection, queue: string): Promise<void> {
    await this.#world.clients.declare(one, queue);
    const channel = await one.channel();
    const wins = await this.#race(
      () => channel.ask('basic.consume', { queue }, 404),
      () => other.ask('queue.delete', { queue, ifUnused: true }, 406),
    );
    if (one.isSafe && other.isSafe) this.#requireOne(wins, `consume ${queue} and delete it as unused`);
    await other.ask('queue.delete', { queue });
  }

  /** A new queue must not inherit a binding of the deleted one. */
  async #bindAndDelete(one: Connection, other: Connection, queue: string): Promise<void> {
    const world = this.#world;
    const { clients } = world;
    const route = { exchange: 'races', routingKey: queue };
    await clients.declare(one, queue);
    await this.#race(
      () => one.ask('queue.bind', { queue, ...route }, 404),
      () => other.ask('queue.delete', { queue }),
    );
    await clients.declare(other, queue);
    const { id, outcome } = await clients.publish(await clients.confirming(world.pick([one, other])), {
      ...route,
      routes: [],
    });
    if (outcome === 'confirmed')
      world.violate('definitions', `${id} is routed by a binding of the deleted queue ${queue}`);
    await one.ask('queue.delete', { queue });
  }
}
