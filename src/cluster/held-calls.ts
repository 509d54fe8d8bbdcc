import type { Clock, Timer } from '../base/clock.ts';
import { BrokerError } from '../core/errors.ts';

/**
 * The least time that a call waits for a leader or a current catalog. It is longer than an election in NATS, and longer than
 * a node that is cut off takes to restart.
 */
const LEADER_WAIT_MS_MIN = 30_000;
const LEADER_WAIT_LEASES = 15;
/** The wait of a call whose caller can do without the answer, or tries again by itself. */
export const BRIEF_WAIT_MS = 3_000;
/** The most calls that one `HeldCalls` can hold. */
const HELD_CALLS_MAX = 100_000;

export function leaderWaitMs(leaseMs: number): number {
  return Math.max(LEADER_WAIT_MS_MIN, LEADER_WAIT_LEASES * leaseMs);
}

export interface Patience {
  readonly clock: Clock;
  /** See `leaderWaitMs`. */
  readonly waitMs: number;
  /** Whether this node is closing its connections. Every wait is brief then. */
  readonly isStopping?: () => boolean;
}

/** How much longer a call may wait that has waited for `waitedMs` of `waitMs`. */
export function waitLeftMs(patience: Patience, waitedMs: number, waitMs = patience.waitMs): number {
  return (patience.isStopping?.() === true ? Math.min(waitMs, BRIEF_WAIT_MS) : waitMs) - waitedMs;
}

export interface WaitOptions {
  /** Replaces the usual time. It may be Infinity. */
  readonly waitMs?: number | undefined;
  /** Ends the wait, and resolves the call with undefined. Use it only for a call whose result type allows undefined. */
  readonly signal?: AbortSignal | undefined;
}

interface Held {
  readonly rank: number;
  readonly run: () => void;
  readonly reject: (error: unknown) => void;
  readonly end: () => void;
}

/** Calls that cannot run yet. They are released in order within one tick, so no later call overtakes them. */
export class HeldCalls {
  readonly #patience: Patience;
  readonly #why: string;
  readonly #held = new Set<Held>();

  /** `why` is the error message for calls that time out or exceed the limit. */
  constructor(patience: Patience, why: string) {
    this.#patience = patience;
    this.#why = why;
  }

  get size(): number {
    return this.#held.size;
  }

  /** Rejects with `unavailable` when `call` was not made in time. Calls of a lower `rank` go in front. */
  hold<T>(call: () => Promise<T>, options: WaitOptions & { readonly rank?: number } = {}): Promise<T> {
    const { rank = 0, waitMs = this.#patience.waitMs, signal } = options;
    if (waitMs <= 0 || (this.#held.size >= HELD_CALLS_MAX && waitMs !== Infinity))
      return Promise.reject(new BrokerError('unavailable', this.#why));
    return new Promise((resolve, reject) => {
      const giveUp = (): void => {
        end();
        if (signal?.aborted === true) resolve(undefined as T);
        else reject(new BrokerError('unavailable', this.#why));
      };
      let timer: Timer | undefined;
      // Wait in steps, so that the wait is shortened if this node begins to stop.
      const wait = (waitedMs: number): void => {
        const stepMs = Math.min(BRIEF_WAIT_MS, waitLeftMs(this.#patience, waitedMs, waitMs));
        if (stepMs > 0) timer = this.#patience.clock.after(stepMs, () => wait(waitedMs + stepMs));
        else giveUp();
      };
      const end = (): void => {
        this.#held.delete(held);
        timer?.cancel();
        signal?.removeEventListener('abort', giveUp);
      };
      const held: Held = { rank, run: () => resolve(call()), reject, end };
      this.#held.add(held);
      wait(0);
      if (signal?.aborted === true) giveUp();
      else signal?.addEventListener('abort', giveUp);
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
    for (const { end } of all) end();
    return all;
  }
}

export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve));
}
