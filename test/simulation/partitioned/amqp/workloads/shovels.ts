import { SHOVEL_KIND, type ShovelRecord } from '../../../../../src/connectors/amqp/model/shovels.ts';
import { resourceKey } from '../../../../../src/connectors/amqp/topology/records.ts';
import type { Connection } from '../client.ts';
import type { QueueModel } from '../ledger.ts';
import { channelOf } from '../host.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const SOURCE = 'shovel-source';
const NAME = 'mover';
const KEY = resourceKey('/', NAME);
const SETTLE_MS = 10_000;

/** A shovel moves messages between two local queues, and an operator replaces and deletes its definition. */
export class Shovels implements Workload {
  readonly #world: AmqpWorld;
  readonly #target: QueueModel = { name: 'shovel-target', mayRepeat: true };
  #epoch = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  async setUp(connection: Connection): Promise<void> {
    for (const queue of [SOURCE, this.#target.name]) await this.#world.clients.declare(connection, queue);
    await this.#define(true);
    this.#epoch = this.#world.epochOf(SOURCE);
  }

  start(): void {
    const world = this.#world;
    world.clients.produce(() => ({ routingKey: SOURCE, routes: [[this.#target]] }), {
      pauseMs: 100,
      burst: 3,
    });
    world.clients.drain({ model: this.#target, prefetch: 20 });
    world.calls.supervise(this.#redefine());
  }

  /** Checks that one shovel runs, on the leader of its source. */
  async check(): Promise<void> {
    const world = this.#world;
    if (world.epochOf(SOURCE) !== this.#epoch) world.reach("a shovel's source changes its leader");
    const wrong = async (): Promise<string | undefined> => {
      const leader = world.leaderOf(world.partitionOf(SOURCE));
      for (const host of world.serving) {
        const metrics = (await host.serving.connectors[0]?.slowMetrics?.()) ?? [];
        if (metrics.length > 0 !== (host === leader))
          return `${host.id} ${host === leader ? 'lacks' : 'runs'} the shovel`;
      }
      const unaware = world.serving.find(({ amqp }) => amqp?.shovels.statusOf(KEY)?.state !== 'running');
      if (unaware !== undefined) return `${unaware.id} does not show the shovel as running`;
      const consumers = leader?.member.node.broker.queueStats(channelOf(SOURCE))?.consumers;
      return consumers === 1 ? undefined : `the shovel's source has ${consumers ?? 0} consumers`;
    };
    await world.eventually('workers', SETTLE_MS, wrong);
  }

  cleanUp(): Promise<void> {
    return this.#define(false);
  }

  async #redefine(): Promise<void> {
    const world = this.#world;
    await world.nap(1_000);
    while (!world.isEnding) {
      if (world.random.chance(0.3)) await this.#define(false);
      await this.#define(true);
      await world.nap(world.random.below(3_000));
    }
  }

  #define(exists: boolean): Promise<void> {
    const world = this.#world;
    const value = {
      'src-uri': 'amqp://',
      'src-queue': SOURCE,
      'src-prefetch-count': 1 + world.random.below(8),
      'dest-uri': 'amqp://',
      'dest-queue': this.#target.name,
      'reconnect-delay': 0.2,
    };
    const record: ShovelRecord = { vhost: '/', name: NAME, value };
    const entry = { kind: SHOVEL_KIND, key: KEY };
    return world.change(exists ? { do: 'put', ...entry, value: record } : { do: 'remove', ...entry });
  }
}
