import { badRequest } from '../http-error.ts';
import type { Stats, History, Series } from './history.ts';

/** RabbitMQ's limit for `age / incr`. */
const STEPS_MAX = 500;
/** An item of a list has at most this many samples of each value. */
const LISTED_SAMPLES_MAX = 61;

/** The prefixes of the query's `_age` and `_incr`. */
const RANGE_NAMES = ['lengths', 'msg_rates', 'data_rates'] as const;
type RangeName = (typeof RANGE_NAMES)[number];

/** Where a value of one subject is found. */
interface Source {
  readonly value: number;
  readonly series: Series;
  readonly position: number;
}

/** Shows stats as RabbitMQ does: each with `_details`, which has its rate and the samples that the query asks for. */
export class Statistics {
  readonly #history: History;
  /** Unix ms, newest first. */
  readonly #times = new Map<RangeName, readonly number[]>();

  /** Throws 400 for an invalid range. As in RabbitMQ, one that is incomplete or not a number is ignored. */
  constructor(history: History, query: URLSearchParams, isList: boolean) {
    this.#history = history;
    for (const name of RANGE_NAMES) {
      const [age, step] = ['age', 'incr'].map((part) => wholeNumberOf(query.get(`${name}_${part}`)));
      if (age === undefined || step === undefined) continue;
      if (age <= 0 || step <= 0 || age / step > STEPS_MAX)
        throw badRequest(`Invalid range parameters: age ${age}, incr ${step}`);
      const stepMs = step * 1000;
      const newest = Math.floor(history.now() / stepMs) * stepMs;
      const length = Math.min(Math.floor(age / step) + 1, isList ? LISTED_SAMPLES_MAX : Infinity);
      this.#times.set(
        name,
        Array.from({ length }, (_, i) => newest - i * stepMs),
      );
    }
  }

  /** The sums of the named stats over all subjects. */
  show(all: readonly Stats[], names: readonly string[], range: RangeName): Readonly<Record<string, unknown>> {
    const subjects = all.map((one) => ({
      values: one.values,
      names: Object.keys(one.values),
      series: this.#history.seriesOf(one),
    }));
    const shown: Record<string, unknown> = {};
    for (const name of names) {
      const sources = subjects.map(({ values, names: own, series }) => ({
        value: values[name] ?? 0,
        series,
        position: own.indexOf(name),
      }));
      const total = sum(sources, ({ value }) => value);
      const rate = sum(sources, ({ series, position }) => series.rates[position] ?? 0);
      const times = this.#times.get(range);
      shown[name] = total;
      // A length can fall. A counter falls only when it starts again.
      const details = { rate: range === 'lengths' ? rate : Math.max(rate, 0) };
      shown[`${name}_details`] =
        times === undefined ? details : { ...details, ...samplesOf(sources, total, times) };
    }
    return shown;
  }
}

/** The newest sample is the current value. The times from before the sampling began are left out. */
function samplesOf(sources: readonly Source[], current: number, times: readonly number[]) {
  const knownFrom = sources.reduce(
    (latest, { series }) => Math.max(latest, series.changes === undefined ? Infinity : series.knownFrom),
    0,
  );
  const samples = times
    .filter((time, i) => i === 0 || time >= knownFrom)
    .map((timestamp, i) => ({
      sample: i === 0 ? current : sum(sources, ({ series, position }) => series.valueAt(timestamp, position)),
      timestamp,
    }));
  const oldest = samples.at(-1);
  const seconds = ((times[0] ?? 0) - (oldest?.timestamp ?? 0)) / 1000;
  return {
    samples,
    avg: sum(samples, ({ sample }) => sample) / samples.length,
    avg_rate: seconds === 0 ? 0 : (current - (oldest?.sample ?? 0)) / seconds,
  };
}

function sum<T>(items: readonly T[], valueOf: (item: T) => number): number {
  return items.reduce((total, item) => total + valueOf(item), 0);
}

function wholeNumberOf(text: string | null): number | undefined {
  return text !== null && /^-?\d{1,9}$/.test(text) ? Number(text) : undefined;
}
