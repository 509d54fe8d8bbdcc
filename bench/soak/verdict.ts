import { median } from '../harness/stats.ts';

/** Heaps grow to their working size, and the five-minute deduplication window of FIFO queues fills. */
const WARM_UP_MINUTES = 10;
/** The median of three minutes ignores one noisy minute. */
const WINDOW_MINUTES_MIN = 3;

/** How much a figure may rise and still be flat: by a share of its early value, plus a fixed amount. */
export interface Tolerance {
  readonly share: number;
  readonly plus: number;
}

export const TOLERANCES = {
  memoryMiB: { share: 0.1, plus: 0 },
  // The store grows and shrinks by whole journal segments of 64 MiB.
  diskMiB: { share: 0, plus: 64 },
  p99Ms: { share: 0.5, plus: 2 },
} as const satisfies Record<string, Tolerance>;

export interface Trend {
  readonly early: number;
  readonly late: number;
  readonly limit: number;
  readonly isFlat: boolean;
}

/**
 * Judges a figure that has one value for each minute. The minutes after the warm-up are split into thirds. The figure is flat if the
 * median of the last third exceeds that of the first by no more than the tolerance. A minute without a value (NaN) counts as
 * infinitely bad. Returns undefined if the run is too short to tell.
 */
export function trend(minutes: readonly number[], { share, plus }: Tolerance): Trend | undefined {
  const steady = minutes.slice(WARM_UP_MINUTES).map((value) => (Number.isNaN(value) ? Infinity : value));
  const window = Math.floor(steady.length / 3);
  if (window < WINDOW_MINUTES_MIN) return undefined;
  const early = median(steady.slice(0, window));
  const late = median(steady.slice(-window));
  const limit = early * (1 + share) + plus;
  return { early, late, limit, isFlat: Number.isFinite(limit) && late <= limit };
}

/** The shortest run that gets a verdict. */
export const MINUTES_MIN = WARM_UP_MINUTES + 3 * WINDOW_MINUTES_MIN;
