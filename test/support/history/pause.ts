/** Measures the longest time between two events. */
export class Pause {
  readonly #now: () => number;
  #lastAt: number;
  #longestMs = 0;

  constructor(now = () => performance.now()) {
    this.#now = now;
    this.#lastAt = now();
  }

  end(): void {
    const now = this.#now();
    this.#longestMs = Math.max(this.#longestMs, now - this.#lastAt);
    this.#lastAt = now;
  }

  /** The longest pause since the last call, including one that has not ended. */
  takeLongestMs(): number {
    this.end();
    const longestMs = this.#longestMs;
    this.#longestMs = 0;
    return longestMs;
  }
}
