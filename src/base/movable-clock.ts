import type { Clock, Timer } from './clock.ts';

/**
 * A jump stops at this many timers at most. Then it goes straight to its end and runs what is due there, so that something that retries
 * for ever cannot make a long jump slow.
 */
export const JUMP_STOPS_MAX = 5_000;

interface Pending {
  /** Message time. */
  at: number;
  readonly run: () => void;
  armed: Timer | undefined;
}

/** A clock that runs at the speed of another one, and that can also jump forward and return. */
export class MovableClock implements Clock {
  readonly real: Clock;
  jumpEnd: number | undefined;
  /** The work that a jump should wait for. These promises never reject. */
  readonly work = new Set<Promise<unknown>>();
  /** How often `track` has been called. */
  tracked = 0;
  /** The sum of the jumps since the last rewind. */
  aheadMs = 0;
  /** During a jump, time stands still at each stop, so that the result does not depend on the machine's speed. */
  #stoppedAt: number | undefined;
  /** In the order in which they were set. */
  readonly #pending = new Set<Pending>();
  readonly #rewindListeners = new Set<(ms: number) => void>();

  constructor(real: Clock) {
    this.real = real;
  }

  now(): number {
    return this.#stoppedAt ?? this.real.now() + this.aheadMs;
  }

  after(delayMs: number, run: () => void): Timer {
    const pending: Pending = { at: this.now() + Math.max(delayMs, 0), run, armed: undefined };
    this.#pending.add(pending);
    if (this.#stoppedAt === undefined) this.#arm(pending);
    return { cancel: () => this.#remove(pending) };
  }

  track(work: Promise<unknown>): void {
    const tracked: Promise<unknown> = Promise.allSettled([work]).then(() => this.work.delete(tracked));
    this.work.add(tracked);
    this.tracked++;
  }

  /**
   * Jumps forward by `ms`. It stops at each timer that falls due, runs it and awaits `settle`, so that the timers which its effects set
   * fall due in the same jump. Once `settle` resolves with false, the rest runs at the jump's end. Calls must not overlap.
   */
  async advance(ms: number, settle: () => Promise<boolean>): Promise<void> {
    this.#stoppedAt = this.now();
    const end = this.#stoppedAt + ms;
    this.jumpEnd = end;
    this.aheadMs += ms;
    for (const { armed } of this.#pending) armed?.cancel();
    let keepsStopping = true;
    try {
      for (let stops = 0; stops < 2 * JUMP_STOPS_MAX; stops++) {
        const next = this.#earliest(end);
        if (next === undefined) break;
        this.#stoppedAt = keepsStopping ? Math.max(this.#stoppedAt, next.at) : end;
        this.#remove(next);
        next.run();
        keepsStopping = (await settle()) && stops + 1 < JUMP_STOPS_MAX;
      }
    } finally {
      this.#stoppedAt = this.jumpEnd = undefined;
      for (const pending of this.#pending) this.#arm(pending);
    }
  }

  onRewind(run: (ms: number) => void): Timer {
    this.#rewindListeners.add(run);
    return { cancel: () => void this.#rewindListeners.delete(run) };
  }

  /** Returns to real time. It must not overlap a jump, and the caller must then remove all messages. */
  rewind(): void {
    const ms = this.aheadMs;
    this.aheadMs = 0;
    for (const pending of this.#pending) pending.at -= ms;
    for (const run of this.#rewindListeners) run(ms);
  }

  #earliest(end: number): Pending | undefined {
    let earliest: Pending | undefined;
    for (const pending of this.#pending)
      if (pending.at <= end && pending.at < (earliest?.at ?? Infinity)) earliest = pending;
    return earliest;
  }

  #arm(pending: Pending): void {
    pending.armed = this.real.after(pending.at - this.now(), () => {
      this.#pending.delete(pending);
      pending.run();
    });
  }

  #remove(pending: Pending): void {
    pending.armed?.cancel();
    this.#pending.delete(pending);
  }
}
