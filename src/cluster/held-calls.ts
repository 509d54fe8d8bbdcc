import type { Clock, Timer } from '../base/clock.js';
import { BrokerError } from '../core/errors.js';

/** How long a call waits for a leader or a current catalog before its client is told to retry. */
export const HOLD_MS = 3_000;
/** The most calls that one `HeldCalls` can hold. */
const HELD_CALLS_MAX = 100_000;

interface Held {
  readonly rank: number;
  readonly run: () => void;
  readonly reject: (error: unknown) => void;
  readonly timer: Timer;
}

/** Calls that cannot run yet. They are released in order within one tick, so no later call overtakes them. */
export class HeldCalls {
  readonly #clock: Clock;
  readonly #why: string;
  readonly #held = new Set<Held>();

  /** `why` is the error message for calls that time out or exceed the limit. */
  constructor(clock: Clock, why: string) {
    this.#clock = clock;
    this.#why = why;
  }

  get size(): number {
    return this.#held.size;
  }

  /** Rejects with `unavailable` when `call` was not made within `HOLD_MS`. Calls of a lower `rank` go in front. */
  hold<T>(call: () => Promise<T>, rank = 0): Promise<T> {
    if (this.#held.size >= HELD_CALLS_MAX) return Promise.reject(new BrokerError('unavailable', this.#why));
    return new Promise((resolve, reject) => {
      const held: Held = {
        rank,
        run: () => resolve(call()),
        reject,
        timer: this.#clock.after(HOLD_MS, () => {
          this.#held.delete(held);
          reject(new BrokerError('unavailable', this.#why));
        }),
      };
      this.#held.add(held);
    });
  }

  release(): void {
    for (const held of this.#take()) {
      try {
        held.run();
      } catch (error) {
        held.reject(error);
      }
    }
  }

  refuse(error: unknown): void {
    for (const { reject } of this.#take()) reject(error);
  }

  #take(): readonly Held[] {
    const all = [...this.#held].sort((a, b) => a.rank - b.rank);
    this.#held.clear();
    for (const { timer } of all) timer.cancel();
    return all;
  }
}

/**
 * Passes a settlement through a gate, and makes it anyway if the wait times out. Its caller may be gone, and a message lease without a
 * deadline would never end. A leader whose node lease is in doubt applies it later. The caller still gets the gate's error.
 */
export function settleEventually<T>(
  pass: (call: () => Promise<T>) => Promise<T>,
  settle: () => Promise<T>,
): Promise<T> {
  const state = { hasRun: false };
  const answer = pass(() => {
    state.hasRun = true;
    return settle();
  });
  if (state.hasRun) return answer;
  return answer.catch((error: unknown) => {
    if (!state.hasRun) settle().catch(() => undefined);
    throw error;
  });
}

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve));
}
