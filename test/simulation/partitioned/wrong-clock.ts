import type { Change } from '../../../src/core/registry/types.ts';
import { Violation } from '../history.ts';
import { SET_UP } from './channels.ts';
import type { PartitionedWorld } from './world.ts';

const HOUR_MS = 3_600_000;
const JUMP_WITHIN_MS = 2_000;
const CALM_MS = 30_000;

/** Puts one machine's clock two hours ahead or behind. Messages are kept for an hour, so the ledger misses any that the clock expires. */
export class WrongClock {
  readonly setUp = SET_UP.map((change): Change =>
    change.do === 'create-queue'
      ? { ...change, settings: { ...change.settings, retentionMs: HOUR_MS, messageTtlMs: HOUR_MS } }
      : change,
  );
  readonly #world: PartitionedWorld;
  readonly #machine: PartitionedWorld['machines'][number];
  readonly #offsetMs: number;

  constructor(world: PartitionedWorld) {
    const { machines, random } = world;
    this.#world = world;
    this.#machine = machines[random.below(machines.length)] as (typeof machines)[number];
    this.#offsetMs = (random.chance(0.5) ? 2 : -2) * HOUR_MS;
    if (random.chance(0.3)) this.#jump();
  }

  begin(): void {
    const { time, random } = this.#world;
    time.after(random.below(JUMP_WITHIN_MS), () => this.#jump());
  }

  /** Checks that the other nodes come to lead everything, and then repairs the clock. */
  async end(): Promise<void> {
    const world = this.#world;
    for (const { faults } of world.machines) faults.wallOffsetMs = 0;
    this.#jump();
    const isReplaced = (): boolean =>
      world.members
        .filter(({ process }) => process !== this.#machine.process)
        .flatMap(({ node }) => node.own.all())
        .filter(({ leadership }) => leadership.held).length === world.journals.length;
    const endsAt = world.time.now + CALM_MS;
    await world.pass(() => isReplaced() || world.time.now > endsAt);
    if (!isReplaced()) throw new Violation('the node with the wrong clock is not replaced as a leader');
    this.#machine.faults.wallOffsetMs = 0;
  }

  #jump(): void {
    this.#world.tell(
      `the wall clock of n${this.#world.machines.indexOf(this.#machine)} is wrong by ${this.#offsetMs} ms`,
    );
    this.#machine.faults.wallOffsetMs = this.#offsetMs;
  }
}
