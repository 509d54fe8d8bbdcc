import { CONTROLLER } from '../../../../src/core/ports/peer-partitions.ts';
import { TIMES } from '../../base-process.ts';
import { Disasters, type Disaster } from '../../disasters.ts';
import { Violation } from '../../history.ts';
import type { PartitionedProcess } from '../node.ts';
import { signal } from './clients.ts';
import type { Host } from './host.ts';
import type { RareState } from './rules.ts';
import type { AmqpWorld } from './world.ts';

/**
 * `planned`: graceful restarts and rebalancing. `failures`: also crashes, and hosts that go silent or lose NATS. `chaos`: all that
 * `Disasters` has, on any number of nodes, so that no consumer can count on its node.
 */
export type Weather = 'planned' | 'failures' | 'chaos';

const POLL_MS = 20;
const STALL_MS_MAX = 8;
const STOP_MS_MAX = 15_000;
const DISTURB_MS_MAX = 1_500;
/** Less than a node must be silent to be taken off the list. */
const UNLIST_MS_MAX = 1_800;
/** How long the other nodes may go on dispatching to a failed one after they have taken over its partitions. */
const AFTERMATH_MS = 600;

/** Decides what happens to the hosts, and tells which of them it has affected. */
export class Faults {
  readonly #world: AmqpWorld;
  /** The processes that a fault has struck, until the cluster has recovered from it. */
  readonly #struck = new Set<PartitionedProcess>();
  #disasters: Disasters | undefined;
  #onProvoked: ((partition: number, isUrgent?: boolean) => void) | undefined;
  #running = 0;

  constructor(world: AmqpWorld) {
    this.#world = world;
  }

  get areOver(): boolean {
    return this.#running === 0;
  }

  affects(process: PartitionedProcess): boolean {
    return this.#world.weather === 'chaos' || this.#struck.has(process);
  }

  begin(): void {
    const world = this.#world;
    if (world.weather !== 'chaos') this.#supervise(this.#stall());
    if (world.weather !== 'chaos') {
      this.#supervise(this.#run());
      return;
    }
    const removal: Disaster = (all) => all.remove(world.random.below(world.machines.length));
    this.#disasters = new Disasters(world, [removal, removal]);
    this.#disasters.begin();
  }

  end(): void {
    this.#disasters?.end();
  }

  /** Says that a client is about to do something delicate. If a fault is due, it strikes that partition's leader, and this waits for its effect. */
  async provoke(partition: number): Promise<void> {
    const { random } = this.#world;
    const strike = this.#onProvoked;
    if (strike === undefined) return;
    strike(partition);
    if (random.chance(0.7)) await this.#world.untilChange(random.below(700));
  }

  /** Like `provoke`, for a moment that is over within a few milliseconds. */
  provokeAtOnce(partition: number): void {
    this.#onProvoked?.(partition, true);
  }

  #supervise(work: Promise<void>): void {
    this.#running++;
    this.#world.calls.supervise(work.finally(() => this.#running--));
  }

  async #run(): Promise<void> {
    const world = this.#world;
    const { random, calls } = world;
    while (!world.isEnding) {
      await calls.pause(random.below(400));
      const first = this.#strike(await this.#nextVictim());
      const second = world.weather === 'failures' && random.chance(0.25) ? this.#strikeAgain() : undefined;
      const election =
        world.weather === 'failures' && random.chance(0.5) ? this.#electBucketLeader() : undefined;
      await Promise.all([first, second, election]);
      await world.recovered();
      if (this.#struck.size === 0) continue;
      await this.#awaitAftermath();
      for (const { member } of world.hosts)
        if (this.#struck.has(member.process)) this.#mark(member.process, world.time.now);
      this.#struck.clear();
    }
  }

  /** A node that has just returned can look healthy, and be fenced a moment later. The recovery begins again then. */
  async #awaitAftermath(): Promise<void> {
    const world = this.#world;
    for (;;) {
      await world.calls.pause(AFTERMATH_MS);
      if (world.unhealthy() === undefined) return;
      await world.recovered();
    }
  }

  /** Work takes no virtual time, so this makes the nodes busy. They then get several inputs in one turn. */
  async #stall(): Promise<void> {
    const world = this.#world;
    const { random, calls } = world;
    while (!world.isEnding) {
      await calls.pause(random.next() * STALL_MS_MAX);
      const { process } = world.pick(world.machines);
      if (process === undefined || process.isPaused) continue;
      process.clock.pause();
      await calls.pause(random.next() * STALL_MS_MAX);
      if (!(process.isPaused as boolean)) process.clock.resume(false);
    }
  }

  async #nextVictim(): Promise<Host | undefined> {
    const world = this.#world;
    const { random, calls } = world;
    const provoked = signal();
    let partition = random.chance(0.3) ? CONTROLLER : random.below(world.journals.length);
    let delayMsMax = 12;
    this.#onProvoked = (given, isUrgent = false) => {
      partition = given;
      if (isUrgent) delayMsMax = 5;
      provoked.fire();
    };
    await Promise.race([provoked.promise, calls.pause(random.below(300))]);
    this.#onProvoked = undefined;
    await calls.pause(random.below(delayMsMax));
    return random.chance(0.85) ? world.leaderOf(partition) : world.anyHost();
  }

  /** Strikes a node that has just taken over, or is about to. One node is always spared. */
  async #strikeAgain(): Promise<void> {
    const world = this.#world;
    await world.calls.pause(20 + world.random.below(800));
    const others = world.hosts.filter(
      ({ accepts, isStopping, member }) => accepts && !isStopping && !this.affects(member.process),
    );
    if (others.length < 2) return;
    world.reach('a second fault before the recovery');
    await this.#strike(world.pick(others));
  }

  /** The failed host has led the bucket too. The other nodes keep their leases at their witnesses. */
  async #electBucketLeader(): Promise<void> {
    const world = this.#world;
    world.tell('the bucket has no leader');
    world.reach('the bucket has no leader');
    world.bucket.hasNoLeader = true;
    await world.calls.pause(300 + world.random.below(1_500));
    world.bucket.hasNoLeader = false;
    // A witness extends a lease for six periods at most, so the nodes must renew theirs before the next outage.
    await world.calls.pause(2 * TIMES.beatMs);
  }

  async #strike(host: Host | undefined): Promise<void> {
    const world = this.#world;
    if (host === undefined || world.isEnding) return;
    const { process } = host.member;
    const planned = [
      () => this.#restart(process),
      () => this.#restart(process),
      () => this.#rebalance(process),
    ];
    const failures = [() => this.#crash(process), () => this.#silence(process), () => this.#cutOff(process)];
    await world.pick(world.isPlanned || world.random.chance(0.3) ? planned : failures)();
  }

  async #restart(process: PartitionedProcess): Promise<void> {
    const world = this.#world;
    const endsAt = world.time.now + STOP_MS_MAX;
    world.tell(`${process.name} stops`);
    process.clock.after(0, () => void process.stop());
    await this.#mayDisturb(process, 'a fault during a stop');
    while (!process.clock.ended) {
      if (world.time.now > endsAt) throw new Violation(`${process.name} does not stop`);
      await world.calls.pause(POLL_MS);
    }
    const ids = world.hosts.filter(({ member }) => member.process === process).map(({ id }) => id);
    const isListed = async (): Promise<string | undefined> =>
      world
        .leaderOf(CONTROLLER)
        ?.listed.find((id) => ids.includes(id))
        ?.concat(' is still listed after its stop');
    if (world.isPlanned) world.calls.supervise(world.eventually('definitions', UNLIST_MS_MAX, isListed));
    await this.#startAgain(process);
  }

  async #rebalance(process: PartitionedProcess): Promise<void> {
    const world = this.#world;
    world.tell(`${process.name} gives up its partitions`);
    process.isRetired = true;
    await world.calls.pause(200 + world.random.below(500));
    process.isRetired = false;
  }

  async #crash(process: PartitionedProcess): Promise<void> {
    this.#fail(process, 'crashes');
    process.kill();
    await this.#startAgain(process);
  }

  /** Its clients notice nothing until they miss its heartbeats. It either wakes up, or is started again. */
  async #silence(process: PartitionedProcess): Promise<void> {
    const world = this.#world;
    const { random, calls } = world;
    this.#fail(process, 'goes silent');
    process.sever(true);
    process.pause();
    await calls.pause(200 + random.below(800));
    for (const connection of world.clients.connections)
      if (connection.host.member.process === process && random.chance(0.7)) connection.abort();
    await calls.pause(random.below(random.chance(0.3) ? 3_000 : 600));
    if (random.chance(0.3)) return this.#crash(process);
    world.tell(`${process.name} returns`);
    world.reach('a silent host returns');
    process.sever(false);
    process.resume(random.chance(0.3));
  }

  /** It goes on serving its clients, as far as it can. */
  async #cutOff(process: PartitionedProcess): Promise<void> {
    const world = this.#world;
    this.#fail(process, 'is cut off from NATS');
    process.sever(true);
    await world.calls.pause(100 + world.random.below(world.random.chance(0.3) ? 3_500 : 1_200));
    world.tell(`${process.name} reaches NATS again`);
    process.sever(false);
  }

  #fail(process: PartitionedProcess, how: string): void {
    this.#world.tell(`${process.name} ${how}`);
    this.#struck.add(process);
    this.#mark(process, Infinity);
  }

  #mark(process: PartitionedProcess, until: number): void {
    for (const host of this.#world.hosts) if (host.member.process === process) host.troubledUntil = until;
  }

  async #startAgain(process: PartitionedProcess): Promise<void> {
    const world = this.#world;
    await world.calls.pause(20 + world.random.below(700));
    world.tell(`${process.name} starts`);
    const index = world.nodeNames.indexOf(process.name);
    world.start(index);
    await this.#mayDisturb(world.machines[index]!.process!, 'a fault during a start');
  }

  /** Sometimes cuts off or freezes a process that has just begun to start or to stop. */
  async #mayDisturb(process: PartitionedProcess, state: RareState): Promise<void> {
    const world = this.#world;
    const { random, calls } = world;
    if (world.isPlanned || !random.chance(process.isStopping ? 0.7 : 0.3)) return;
    await calls.pause(random.below(random.chance(0.5) ? 150 : 20));
    if (process.clock.ended) return;
    this.#fail(process, `meets ${state}`);
    world.reach(state);
    process.sever(true);
    if (random.chance(0.5)) process.pause();
    await calls.pause(random.below(DISTURB_MS_MAX));
    process.sever(false);
    if (process.isPaused) process.resume(false);
  }
}
