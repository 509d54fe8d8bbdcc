/** The poll interval, and the gap between two polls that counts as a stall. A busy machine is late by less. */
const POLL_MS = 100;
const STALL_MS_MIN = 1_000;

/**
 * Detects stalls, in which this process or the whole machine did not run. Leases end and idle connections close during
 * a stall, which is no bug of the broker.
 */
export class StallWatch {
  readonly #now: () => number;
  #last: number;
  #totalMs = 0;
  readonly #timer: NodeJS.Timeout;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
    this.#last = now();
    this.#timer = setInterval(() => this.#poll(), POLL_MS).unref();
  }

  /** The total time for which this process has stalled since the watch began. */
  get totalMs(): number {
    // After a stall, the caller may run before the timer does.
    this.#poll();
    return this.#totalMs;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #poll(): void {
    const now = this.#now();
    if (now - this.#last > STALL_MS_MIN) this.#totalMs += now - this.#last;
    this.#last = now;
  }
}
