import type { Clock } from '../../base/clock.ts';

const WINDOW_MS = 1000;

/** Limits events to `max` per second. It reads the clock only once every `max` events. */
export class FloodGuard {
  readonly #clock: Clock;
  readonly #max: number;
  #count = 0;
  #since: number;

  constructor(clock: Clock, max: number) {
    this.#clock = clock;
    this.#max = max;
    this.#since = clock.now();
  }

  /** Counts an event. Returns false if it exceeds the limit. */
  allows(): boolean {
    if (++this.#count <= this.#max) return true;
    const now = this.#clock.now();
    if (now - this.#since < WINDOW_MS) return false;
    this.#since = now;
    this.#count = 1;
    return true;
  }
}
