import { GAP_MS_MAX, PATIENCE_MS } from './judge.ts';

/** Failures that fewer samples have seen may be restarts. */
const SIGHTINGS_MIN = 3;

/** A run of failures at any pace: in a tight loop, at the end of each lease, or with a growing back-off. */
export class Failures {
  readonly since: number;
  count: number;
  #lastAt: number;
  #sightings = 1;
  /** The last two times between sightings. One round of failures may be spread over two samples. */
  #gapMs = 0;
  #earlierGapMs = 0;

  constructor(count: number, now: number) {
    this.count = count;
    this.since = this.#lastAt = now;
  }

  note(count: number, now: number): this {
    if (count === 0) return this;
    this.count += count;
    this.#sightings++;
    this.#earlierGapMs = this.#gapMs;
    this.#gapMs = now - this.#lastAt;
    this.#lastAt = now;
    return this;
  }

  /** False once the next failure is overdue, even for a back-off that doubles. */
  goesOn(now: number): boolean {
    return now - this.#lastAt <= Math.max(GAP_MS_MAX, 2 * this.#gapMs, 2 * this.#earlierGapMs);
  }

  isProblem(now: number): boolean {
    return this.#sightings >= SIGHTINGS_MIN && this.#lastAt - this.since >= PATIENCE_MS && this.goesOn(now);
  }
}
