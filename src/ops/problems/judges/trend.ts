import type { Pace } from '../forecasts.ts';
import { PATIENCE_MS } from './judge.ts';

/** The backlog must have grown in each of this many periods, which together last `PATIENCE_MS`. */
const PERIODS = 3;
/** The growth must be this many standard deviations of what random arrivals and departures would give. */
const DEVIATIONS_MIN = 3;
/** A backlog is shrinking once it has fallen this many times as far as in any dip that it has recovered from. */
const DIP_FACTOR = 2;

interface Point {
  readonly at: number;
  readonly backlog: number;
  /** A running total. */
  readonly consumed: number;
  /** A consumer works on messages that will count only when all of them are done. */
  readonly isInBatch?: boolean;
}

export interface Growth extends Pace {
  readonly since: number;
  /** The backlog at `since`. */
  readonly firstBacklog: number;
}

/** Tells a backlog that has begun to shrink from one that grows in bursts, with a dip after each. */
class Peak {
  #backlog = 0;
  #dip = 0;
  #recoveredDip = 0;

  /** Must see every sample. */
  isShrinkingAt(backlog: number): boolean {
    if (backlog > this.#backlog) {
      this.#backlog = backlog;
      this.#recoveredDip = Math.max(this.#recoveredDip, this.#dip);
      this.#dip = 0;
    }
    const fall = this.#backlog - backlog;
    this.#dip = Math.max(this.#dip, fall);
    return fall > DIP_FACTOR * this.#recoveredDip;
  }
}

/** The last few points of a backlog that has grown all the time while it was consumed. */
export class Trend {
  #points: Point[] = [];
  #start: Point | undefined;
  #peak = new Peak();

  /** Undefined unless the backlog grows steadily, and by more than chance. */
  paceAt(point: Point): Growth | undefined {
    const last = this.#points.at(-1);
    if (last === undefined || point.backlog === 0 || point.at - last.at >= PATIENCE_MS / PERIODS) {
      const isRising =
        last !== undefined &&
        point.backlog > last.backlog &&
        (point.consumed > last.consumed || point.isInBatch === true);
      this.#points = isRising ? [...this.#points.slice(-PERIODS), point] : [point];
      if (!isRising) {
        this.#start = point;
        this.#peak = new Peak();
      }
    }
    if (this.#peak.isShrinkingAt(point.backlog)) return undefined;
    const start = this.#start;
    const first = this.#points[0];
    const newest = this.#points[PERIODS];
    if (start === undefined || first === undefined || newest === undefined) return undefined;
    const growth = newest.backlog - first.backlog;
    const consumed = Math.max(newest.consumed - first.consumed, 0);
    if (growth < DEVIATIONS_MIN * Math.sqrt(growth + 2 * consumed)) return undefined;
    const ms = newest.at - first.at;
    return { since: start.at, firstBacklog: start.backlog, growth: growth / ms, consumed: consumed / ms };
  }
}
