/** Wall-clock time and timers, injected so that tests can move both. */
export interface Clock {
  /** Unix time in whole milliseconds. */
  now(): number;
  /** Calls `run` once, `delayMs` from now. A timer never keeps the process alive by itself. */
  after(delayMs: number, run: () => void): Timer;
  /** Present on a clock that the test API moves: the clock that it does not move. See `realTime`. */
  readonly real?: Clock;
  /** While such a clock jumps: the time at which the jump ends. See `afterJump`. */
  readonly jumpEnd?: number | undefined;
  /** Tells such a clock about work that takes several steps or leaves the broker, such as an HTTP push. A jump waits for it before it goes on. */
  track?(work: Promise<unknown>): void;
  /**
   * Calls `run` whenever a reset has set such a clock back by `ms`. Timers keep their remaining delay, so only code that remembers a time
   * across a reset needs it.
   */
  onRewind?(run: (ms: number) => void): Timer;
  /** How far such a clock is ahead of real time or, during a jump, will be at its end. */
  readonly aheadMs?: number;
  /** Set while a cluster cannot confirm this clock: since when nothing expires. See `expiryTime`. */
  readonly expirySuspendedAt?: number | undefined;
  /** While a cluster's node only guesses the time: how far its guess may be ahead. See `storedLeaseEnd`. */
  readonly doubtMs?: number;
}

/**
 * A broker's clock gives message time, in which delays, leases and retention are measured and which the test API moves. This returns the clock
 * for everything that a peer measures too, or that a jump must not end: heartbeats, network timeouts, tokens and signatures.
 */
export function realTime(clock: Clock): Clock {
  return clock.real ?? clock;
}

/**
 * The time now or, during a jump, at its end. Leases start from it, because a client cannot answer during a jump, and would lose the same
 * message again and again.
 */
export function afterJump(clock: Clock): number {
  return clock.jumpEnd ?? clock.now();
}

/** The end of a lease as the next leader should read it. If this clock turns out to be hours ahead, the lease must not last that long. 0 means no end. */
export function storedLeaseEnd({ doubtMs = 0 }: Clock, endsAt: number): number {
  return endsAt > 0 ? Math.max(endsAt - doubtMs, 1) : endsAt;
}

/** Converts a deadline from message time to the time of a client, whose clock has not jumped. Use it for every deadline that a client sets a timer by. */
export function inClientTime(clock: Clock, deadline: number): number {
  return deadline - (clock.aheadMs ?? 0);
}

/** The delay until the next round of periodic work. During a jump it skips to the jump's end, so that long jumps are quick. */
export function periodOf(clock: Clock, periodMs: number): number {
  const leftMs = afterJump(clock) - clock.now();
  return clock.jumpEnd !== undefined && leftMs > 0 ? leftMs : periodMs;
}

export interface Timer {
  cancel(): void;
}

/** The machine's clock. */
export class SystemClock implements Clock {
  now(): number {
    return Date.now();
  }

  after(delayMs: number, run: () => void): Timer {
    // Node turns a delay above its maximum into 1 ms, so it is capped. The timer then fires early, and callers set it
    // again.
    const handle = setTimeout(run, Math.min(Math.max(delayMs, 0), 0x7fffffff));
    handle.unref();
    return { cancel: () => clearTimeout(handle) };
  }
}

interface ManualTimer {
  readonly at: number;
  readonly order: number;
  readonly run: () => void;
}

/** A clock that moves only when told to, for tests and the simulation. */
export class ManualClock implements Clock {
  #now: number;
  #order = 0;
  readonly #timers = new Set<ManualTimer>();

  constructor(now = 1_700_000_000_000) {
    this.#now = now;
  }

  now(): number {
    return this.#now;
  }

  after(delayMs: number, run: () => void): Timer {
    const timer: ManualTimer = { at: this.#now + Math.max(delayMs, 0), order: this.#order++, run };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  /** Number of timers that wait. */
  get pending(): number {
    return this.#timers.size;
  }

  /** Like a process that was stopped for `ms`: the timers that fell due meanwhile run late. */
  freeze(ms: number): void {
    this.#now += ms;
    this.advance(0);
  }

  /** Moves time forward by `ms`, running every timer that falls due in order of its time. */
  advance(ms: number): void {
    const end = this.#now + ms;
    for (;;) {
      let next: ManualTimer | undefined;
      for (const timer of this.#timers) {
        if (timer.at > end) continue;
        if (next === undefined || timer.at < next.at || (timer.at === next.at && timer.order < next.order)) {
          next = timer;
        }
      }
      if (next === undefined) break;
      this.#timers.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.run();
    }
    this.#now = end;
  }
}
