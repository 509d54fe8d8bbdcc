import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers/promises';
import { SystemClock, type Timer } from '../../../../src/base/clock.ts';
import { Slice } from '../../../../src/base/slices.ts';
import { TcpListener } from '../../../../src/transport/net/tcp-listener.ts';
import type { Random } from '../../../support/harness/random.ts';
import { EPOCH_MS, type SimulatedTime } from '../../../support/simulated/time.ts';

/** Time passes in each turn, so that code which only yields to the event loop cannot stop the simulation. */
const TURN_MS = 0.01;
const SPENT_SHARE = 0.05;
/** The test runner needs the real event loop now and then. */
const STEPS_PER_REAL_TURN = 1000;

/**
 * Puts what Node gives to every module into virtual time: its timers, its monotonic clock and the turns of its event loop. Each
 * belongs to the process whose event is running, so it pauses and dies with that process. No port is opened.
 */
export class VirtualRuntime {
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #undo: (() => void)[] = [];
  readonly #setImmediate = globalThis.setImmediate;
  readonly #nextTick = process.nextTick.bind(process);
  #hasTicks = false;
  #steps = 0;

  constructor(time: SimulatedTime, random: Random) {
    this.#random = random;
    this.#time = time;
  }

  async install(): Promise<void> {
    // The test runner swaps `nextTick` when it reports the start of a test, and puts it back a tick later.
    await new Promise((resolve) => this.#setImmediate(resolve));
    const time = this.#time;
    const after = (ms: number, run: () => void): Timer => (time.running ?? time).after(ms, run);
    this.replace(globalThis, 'setImmediate', (run: () => void) => after(TURN_MS, run));
    this.replace(timers, 'setTimeout', (ms: number) => new Promise<void>((resolve) => after(ms, resolve)));
    this.replace(performance, 'now', () => time.running?.monotonicMs() ?? time.now);
    this.replace(SystemClock.prototype, 'now', () => time.running?.now() ?? EPOCH_MS + time.now);
    this.replace(SystemClock.prototype, 'after', after);
    this.#replaceSlices(after);
    this.replace(TcpListener.prototype, 'start', () => Promise.resolve(0));
    this.replace(process, 'nextTick', (...call: Parameters<typeof process.nextTick>) => {
      this.#hasTicks = true;
      this.#nextTick(...call);
    });
    syncBuiltinESMExports();
  }

  /** A slice is spent at random, because work takes no virtual time. */
  #replaceSlices(after: (ms: number, run: () => void) => void): void {
    const waiting = new WeakMap<Slice, number>();
    const add = (slice: Slice, count: number): void =>
      void waiting.set(slice, (waiting.get(slice) ?? 0) + count);
    this.replace(Slice.prototype, 'isSpent', () => this.#random.chance(SPENT_SHARE));
    this.replace(Slice.prototype, 'mustQueue', function (this: Slice) {
      return (waiting.get(this) ?? 0) > 0 || this.isSpent();
    });
    this.replace(Slice.prototype, 'next', async function (this: Slice) {
      add(this, 1);
      await new Promise<void>((resolve) => after(TURN_MS, resolve));
      add(this, -1);
    });
  }

  /** Replaces a property until `uninstall`. */
  replace<T extends object>(owner: T, key: keyof T, value: unknown): void {
    const real = Object.getOwnPropertyDescriptor(owner, key);
    Object.defineProperty(owner, key, { value, configurable: true, writable: true });
    this.#undo.push(() =>
      real ? Object.defineProperty(owner, key, real) : Reflect.deleteProperty(owner, key),
    );
  }

  uninstall(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
    syncBuiltinESMExports();
  }

  /** Resolves when all promise reactions and ticks of the latest event have run. Streams chain many ticks. */
  async settle(): Promise<void> {
    do await this.#tick();
    while (this.#takeTicks());
    if (++this.#steps % STEPS_PER_REAL_TURN === 0)
      await new Promise((resolve) => this.#setImmediate(resolve));
  }

  #tick(): Promise<void> {
    return new Promise((resolve) => this.#nextTick(resolve));
  }

  #takeTicks(): boolean {
    const hasTicks = this.#hasTicks;
    this.#hasTicks = false;
    return hasTicks;
  }
}
