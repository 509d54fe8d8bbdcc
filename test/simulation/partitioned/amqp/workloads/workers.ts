import type { RightsSource } from '../../../../../src/connectors/kit/delivery/run-as-user.ts';
import { Supervisor } from '../../../../../src/connectors/kit/delivery/supervisor.ts';
import type { Worker } from '../../../../../src/connectors/kit/delivery/worker-kind.ts';
import { pause } from '../../../../../src/cluster/held-calls.ts';
import type { Connection } from '../client.ts';
import { channelOf, type Host } from '../host.ts';
import type { AmqpWorld } from '../world.ts';
import type { Workload } from './index.ts';

const KIND = 'simulation.worker';
const KEYS = ['a', 'b', 'c'];
const QUEUES = ['place-a', 'place-b', 'place-c', 'place-d'];
const SETTLE_MS = 5_000;

interface Definition {
  readonly key: string;
  readonly queue: string;
  /** A worker is replaced when this changes, and only updated when `setting` does. */
  readonly generation: number;
  readonly setting: number;
}

/** A worker that does nothing, takes a while to end, and checks what its supervisor asks of it. */
class Probe implements Worker<Definition> {
  readonly host: Host;
  definition: Definition;
  readonly #world: AmqpWorld;
  state: 'running' | 'ending' | 'ended' = 'running';
  #ended: Promise<void> | undefined;

  constructor(world: AmqpWorld, host: Host, definition: Definition) {
    this.#world = world;
    this.host = host;
    this.definition = definition;
  }

  /** Whether its definition has been neither deleted nor replaced, as far as its node knows. */
  get isCurrent(): boolean {
    return find(this.host, this.definition.key)?.generation === this.definition.generation;
  }

  get isLeaving(): boolean {
    return this.host.isStopping || this.host.wasTroubledSince(this.#world.time.now);
  }

  update(definition: Definition): void {
    if (definition.generation !== this.definition.generation)
      this.#violate('is given the definition of its successor');
    this.definition = definition;
  }

  drain(): Promise<void> {
    if (!this.isLeaving && !this.isCurrent) this.#violate('drains although its definition is gone');
    if (!this.isLeaving && isHere(this.host, find(this.host, this.definition.key) ?? this.definition))
      this.#violate('drains although its place is here');
    if (!this.isLeaving) this.#world.reach('a worker drains because its partition has moved');
    return this.#end();
  }

  stop(): Promise<void> {
    if (!this.isLeaving && this.isCurrent && this.state === 'running')
      this.#violate('is aborted although its definition stays');
    return this.#end();
  }

  #end(): Promise<void> {
    if (this.state === 'running') this.state = 'ending';
    const { clock } = this.host.member.process;
    return (this.#ended ??= pause(clock, this.#world.random.below(200)).then(
      () => void (this.state = 'ended'),
    ));
  }

  #violate(text: string): void {
    this.#world.violate('workers', `worker ${this.definition.key} on ${this.host.id} ${text}`);
  }
}

/** Gives every node a `Supervisor` of probes, whose definitions are replaced, updated and deleted while their partitions move. */
export class Workers implements Workload {
  readonly #world: AmqpWorld;
  readonly #probes: Probe[] = [];
  #changes = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  onStarted(host: Host): void {
    const world = this.#world;
    const { node, process } = host.member;
    const { broker, placement } = node;
    const parts = { broker, placement, clients: {} as RightsSource, clock: process.clock, log: host.log };
    const prepared = new Map<string, number>();
    const supervisor = new Supervisor<Definition, Probe>(parts, {
      kind: 'probe',
      keys: () => broker.registry.list(KIND).map(({ key }) => key),
      find: (key) => find(host, key),
      watch: (changed) => [broker.registry.watch(KIND, changed)],
      placeOf: ({ queue }) => ({ queue: channelOf(queue) }),
      isSame: (before, now) => before.generation === now.generation,
      isExclusive: true,
      prepare: async ({ key, generation }) => {
        if (this.#probes.some((one) => one.host === host && one.definition.key === key))
          world.reach('a worker follows another on its node');
        await pause(process.clock, world.random.below(60));
        if (world.random.chance(0.1)) throw new Error('The preparation has failed');
        prepared.set(key, generation);
      },
      start: (definition) => this.#start(host, definition, prepared.get(definition.key)),
    });
    supervisor.start();
    const stop = async (): Promise<void> => {
      await supervisor.stop();
      if (this.#probes.some((one) => one.host === host && one.state !== 'ended'))
        world.violate('workers', `a worker outlives ${host.id}`);
    };
    host.workers.push({ drain: (graceMs) => supervisor.drain(graceMs), stop });
  }

  async setUp(connection: Connection): Promise<void> {
    for (const queue of QUEUES) await this.#world.clients.declare(connection, queue);
    for (const key of KEYS) await this.#change(key);
  }

  start(): void {
    const world = this.#world;
    const run = async (): Promise<void> => {
      while (!world.isEnding) {
        await this.#change(world.pick(KEYS));
        await world.nap(world.random.below(world.random.chance(0.5) ? 50 : 700));
      }
    };
    world.calls.supervise(run());
  }

  /** Checks that each definition has one worker, which is up to date and in its place. */
  check(): Promise<void> {
    const world = this.#world;
    return world.eventually('workers', SETTLE_MS, async () => {
      const running = this.#probes.filter(({ host, state }) => host.isAlive && state !== 'ended');
      const found = running
        .map(({ host, definition }) => JSON.stringify([host.id, definition]))
        .sort()
        .join();
      const wanted = world.serving
        .flatMap((host) =>
          KEYS.flatMap((key) => find(host, key) ?? [])
            .filter((one) => world.leaderOf(world.partitionOf(one.queue)) === host)
            .map((one) => JSON.stringify([host.id, one])),
        )
        .sort()
        .join();
      return found === wanted ? undefined : `the workers are ${found}, and not ${wanted}`;
    });
  }

  #start(host: Host, definition: Definition, prepared: number | undefined): Probe {
    const world = this.#world;
    const { key, generation } = definition;
    const violate = (text: string): void =>
      world.violate('workers', `worker ${key} starts on ${host.id} ${text}`);
    if (!isHere(host, definition)) violate('although its place is elsewhere');
    if (find(host, key)?.generation !== generation) violate('with an old definition');
    if (prepared !== generation) violate('without its preparation');
    if (this.#probes.some((one) => one.host === host && one.definition.key === key && one.state !== 'ended'))
      violate('beside its predecessor');
    const probe = new Probe(world, host, definition);
    this.#probes.push(probe);
    return probe;
  }

  async #change(key: string): Promise<void> {
    const world = this.#world;
    const before = find(await world.anyHost(), key);
    const number = ++this.#changes;
    if (before !== undefined && world.random.chance(0.15))
      return world.change({ do: 'remove', kind: KIND, key });
    const value: Definition =
      before !== undefined && world.random.chance(0.4)
        ? { ...before, setting: number }
        : { key, queue: world.pick(QUEUES), generation: number, setting: number };
    return world.change({ do: 'put', kind: KIND, key, value });
  }
}

function find({ member }: Host, key: string): Definition | undefined {
  return member.node.broker.registry.get<Definition>(KIND, key)?.value;
}

function isHere({ member }: Host, { queue }: Definition): boolean {
  return member.node.placement.owns({ queue: channelOf(queue) });
}
