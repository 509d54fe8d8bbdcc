import { NUMBERED_CALLS, useStoreFeature } from '../../../../src/core/ports/store-features.ts';
import { Violation } from '../../history.ts';
import type { PartitionedProcess } from '../node.ts';
import { loadOutbox } from '../world.ts';
import type { Connection } from './client.ts';
import { VirtualRuntime } from '../connectors/runtime.ts';
import { AmqpWorld } from './world.ts';

/** Both are well below the time for which a call may wait for a leader. */
const START_MS_MAX = 10_000;
const STOP_MS_MAX = 20_000;

/** Strikes the controller's first leader while it starts, and then any node while it stops. */
export class StartAndStop extends AmqpWorld {
  readonly #runtime = new VirtualRuntime(this.time, this.random);

  override async run(): Promise<this> {
    await loadOutbox();
    await this.#runtime.install();
    try {
      await this.#startAll();
      await this.finish(this.change(useStoreFeature(NUMBERED_CALLS)));
      for (const process of this.#processes) process.kill();
      await this.#disturbStart();
      await this.#disturbStop();
      return this;
    } finally {
      for (const process of this.#processes) process.kill();
      this.#runtime.uninstall();
    }
  }

  /** No workload runs. */
  override onStarted(): void {}

  protected override newTicks(): { next(): Promise<void>; end(): void } {
    return { next: () => this.#runtime.settle(), end: () => undefined };
  }

  get #processes(): readonly PartitionedProcess[] {
    return this.machines.flatMap(({ process }) => process ?? []);
  }

  /** Resolves when one leads the controller. */
  async #startAll(): Promise<void> {
    this.machines.forEach((_, i) => this.start(i));
    await this.#within(START_MS_MAX, 'no node leads', () => this.#processes.some(({ isLeader }) => isLeader));
  }

  async #disturbStart(): Promise<void> {
    const { random } = this;
    await this.#startAll();
    const leader = this.#processes.find(({ isLeader }) => isLeader)!;
    await this.passMs(random.below(40));
    this.tell(`${leader.name} is struck while it starts`);
    if (random.chance(0.5)) leader.pause();
    else leader.sever(true);
    await this.passMs(400 + random.below(1_500));
    leader.sever(false);
    if (leader.isPaused) leader.resume(random.chance(0.3));
    await this.#within(START_MS_MAX, 'the cluster does not recover', () => this.unhealthy() === undefined);
  }

  async #disturbStop(): Promise<void> {
    const { random } = this;
    const host = this.pick(this.serving);
    const { process } = host.member;
    host.troubledUntil = Infinity;
    for (const isDeclaring of [true, false])
      this.calls.supervise(this.clients.attempt((one) => this.#keepBusy(one, isDeclaring), { host }));
    await this.passMs(200);
    this.tell(`${process.name} stops`);
    process.clock.after(random.below(100), () => void process.stop());
    await this.passMs(random.below(150));
    const others = this.#processes.filter((one) => one !== process);
    this.pick([
      () => process.sever(true),
      () => others.forEach((one) => one.pause()),
      () => others.forEach(({ name }) => this.network.sever(process.name, name)),
      () => (this.bucket.hasNoLeader = true),
    ])();
    await this.#within(STOP_MS_MAX, `${process.name} does not stop`, () => process.clock.ended);
  }

  async #keepBusy(connection: Connection, isDeclaring: boolean): Promise<void> {
    const channel = await this.clients.confirming(connection);
    await this.clients.declare(connection, 'orders');
    for (let i = 0; !connection.host.member.process.clock.ended; i++) {
      if (isDeclaring) await connection.ask('queue.declare', { queue: `own-${i}`, exclusive: true });
      else await channel.publish({ routingKey: 'orders' }, `order-${i}`);
      await this.calls.pause(this.random.below(20));
    }
  }

  async #within(ms: number, otherwise: string, isDone: () => boolean): Promise<void> {
    const endsAt = this.time.now + ms;
    await this.pass(() => isDone() || this.time.now > endsAt);
    if (!isDone()) throw new Violation(`${otherwise} within ${ms} ms`);
  }
}
