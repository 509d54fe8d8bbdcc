import { realTime, type Clock } from '../../../../base/clock.js';

interface Sample {
  readonly at: number;
  readonly values: readonly number[];
  readonly rates: readonly number[];
}

/** The minimum time between two samples. Requests in between get the same rates. */
const SAMPLE_MS = 5_000;
/** The maximum number of keys with a sample. At the limit, all samples are discarded. */
const REMEMBERED_MAX = 20_000;

/**
 * Computes the rates of counters from one request to the next, so that nothing is sampled while no
 * client polls.
 */
export class Rates {
  readonly #clock: Clock;
  readonly #samples = new Map<string, Sample>();

  constructor(clock: Clock) {
    this.#clock = realTime(clock);
  }

  /**
   * The change per second of each counter since the last sample of `key`, or 0 for the first
   * sample.
   */
  of(key: string, values: readonly number[]): readonly number[] {
    const now = this.#clock.now();
    const last = this.#samples.get(key);
    if (last !== undefined && now - last.at < SAMPLE_MS) return last.rates;
    if (last === undefined && this.#samples.size >= REMEMBERED_MAX) this.#samples.clear();
    const seconds = last === undefined ? 0 : (now - last.at) / 1000;
    const rates = values.map((value, i) => {
      const before = last?.values[i];
      return before === undefined || seconds <= 0 ? 0 : Math.max(0, (value - before) / seconds);
    });
    this.#samples.set(key, { at: now, values, rates });
    return rates;
  }
}
