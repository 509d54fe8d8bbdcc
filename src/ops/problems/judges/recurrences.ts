import { GAP_MS_MAX, PATIENCE_MS } from './judge.ts';

/** Most clients, or members, whose failures a node follows. Further ones are not noted. */
const RECURRENCES_MAX = 10_000;
/** A failure is in a loop once this many samples have seen it. */
const SIGHTINGS_MIN = 4;
/** The slowest loop that is found. Kafka's max.poll.interval.ms is 5 minutes, and Kafka Streams rebalances on purpose every 10. */
const PERIOD_MS_MAX = 8 * 60_000;

export interface Recurrence<T> {
  readonly first: T;
  readonly last: T;
  readonly since: number;
  readonly lastAt: number;
  readonly sightings: number;
}

/** Finds the failures that come back at a steady pace, or more often than once a minute. */
export class Recurrences<T> {
  readonly #runs = new Map<string, Recurrence<T>>();
  readonly #continues: (first: T, next: T) => boolean;

  /** A failure for which `continues` is false is ignored. */
  constructor(continues: (first: T, next: T) => boolean) {
    this.#continues = continues;
  }

  /** Takes the failures since the sample before, and returns those that are in a loop now. */
  update(failures: Iterable<readonly [string, T]>, now: number): readonly Recurrence<T>[] {
    for (const [key, run] of this.#runs) if (isOver(run, now)) this.#runs.delete(key);
    for (const [key, last] of failures) {
      const run = this.#runs.get(key);
      if (run === undefined ? this.#runs.size >= RECURRENCES_MAX : !this.#continues(run.first, last))
        continue;
      const isNew = run === undefined || isFaster(run, now);
      this.#runs.set(
        key,
        isNew
          ? { first: last, last, since: now, lastAt: now, sightings: 1 }
          : { ...run, last, lastAt: now, sightings: run.sightings + 1 },
      );
    }
    return [...this.#runs.values()].filter(
      ({ since, lastAt, sightings }) => sightings >= SIGHTINGS_MIN && lastAt - since >= PATIENCE_MS,
    );
  }
}

/** The mean time between its failures. Undefined after the first. */
function periodOf({ since, lastAt, sightings }: Recurrence<unknown>): number | undefined {
  return sightings === 1 ? undefined : (lastAt - since) / (sightings - 1);
}

function isOver(run: Recurrence<unknown>, now: number): boolean {
  const period = periodOf(run);
  return (
    now - run.lastAt >
    Math.min(PERIOD_MS_MAX, period === undefined ? Infinity : Math.max(GAP_MS_MAX, 1.5 * period))
  );
}

/** A short burst must not be joined to an unrelated failure of some minutes before. */
function isFaster(run: Recurrence<unknown>, now: number): boolean {
  const period = periodOf(run) ?? 0;
  return period > GAP_MS_MAX && now - run.lastAt < period / 2;
}
