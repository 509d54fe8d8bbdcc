import { realTime, type Clock } from '../../../base/clock.js';
import type { NodeStream, Placement } from '../../../core/ports/placement.js';
import { RECOVERY_MS } from './delivery-loop.js';
import { pause } from './pause.js';
import { Slots } from './slots.js';

const GRANTED = Uint8Array.of(1);

/**
 * A semaphore for all nodes of a cluster. The leader of its name counts, and another node holds a slot by keeping a stream to it open,
 * so the slots of a failed node are freed. A new leader does not know the slots that were taken before.
 */
export class ClusterSlots {
  /** Stops counting for the other nodes. */
  readonly close: () => void;
  readonly #placement: Placement;
  readonly #clock: Clock;
  readonly #name: string;
  /** Keeps this node's callers in order, and limits its streams. */
  readonly #own: Slots;
  readonly #all: Slots;
  /** Each frees one slot of this node. */
  readonly #held: (() => void)[] = [];

  constructor(placement: Placement, clock: Clock, name: string, count: number) {
    this.#placement = placement;
    this.#clock = realTime(clock);
    this.#name = `slots ${name}`;
    this.#own = new Slots(count);
    this.#all = new Slots(count);
    this.close = placement.serve(this.#name, { stream: (stream) => this.#lend(stream) });
  }

  /** See `Slots.take`. */
  async take(signal: AbortSignal): Promise<boolean> {
    if (!(await this.#own.take(signal))) return false;
    while (!signal.aborted) {
      const free = await this.#borrow(signal).catch(() => undefined);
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

  async #borrow(signal: AbortSignal): Promise<(() => void) | undefined> {
    const target = { key: this.#name };
    const stream = this.#placement.owns(target) ? 'here' : await this.#placement.open(this.#name, target);
    if (stream === 'here') return (await this.#all.take(signal)) ? () => this.#all.release() : undefined;
    const free = (): void => stream.abort();
    signal.addEventListener('abort', free);
    const answer = signal.aborted ? undefined : await stream.read().catch(() => undefined);
    signal.removeEventListener('abort', free);
    if (answer !== undefined) return free;
    free();
    return undefined;
  }

  async #lend(stream: NodeStream): Promise<void> {
    const gone = new AbortController();
    const ended = Promise.allSettled([stream.read()]).then(() => gone.abort());
    if (!(await this.#all.take(gone.signal))) return;
    await Promise.allSettled([stream.write(GRANTED), ended]);
    this.#all.release();
  }
}
