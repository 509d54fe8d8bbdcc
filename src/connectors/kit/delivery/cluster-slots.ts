import { realTime, type Clock } from '../../../base/clock.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import { RECOVERY_MS } from './delivery-loop.ts';
import { pause } from './pause.ts';
import { Slots } from './slots.ts';
import { LeaderPermits } from './leader-permits.ts';

/** A semaphore for all nodes of a cluster. The leader of its name counts. */
export class ClusterSlots {
  /** Stops counting for the other nodes. */
  readonly close: () => void;
  readonly #clock: Clock;
  /** Keeps this node's callers in order, and limits its streams. */
  readonly #own: Slots;
  readonly #all: LeaderPermits;
  /** Each frees one slot of this node. */
  readonly #held: (() => void)[] = [];

  constructor(placement: Placement, clock: Clock, name: string, count: number) {
    this.#clock = realTime(clock);
    this.#own = new Slots(count);
    const all = new Slots(count);
    const key = `slots ${name}`;
    this.#all = new LeaderPermits(placement, {
      name: key,
      target: { key },
      hasRequest: false,
      take: async (signal) => ((await all.take(signal)) ? () => all.release() : undefined),
    });
    this.close = this.#all.close;
  }

  /** See `Slots.take`. */
  async take(signal: AbortSignal): Promise<boolean> {
    if (!(await this.#own.take(signal))) return false;
    while (!signal.aborted) {
      const free = await this.#all.take(signal).catch(() => undefined);
      if (free !== undefined) {
        this.#held.push(free);
        return true;
      }
      await pause(this.#clock, RECOVERY_MS, signal);
    }
    this.#own.release();
    return false;
  }

  release(): void {
    this.#held.shift()?.();
    this.#own.release();
  }
}
