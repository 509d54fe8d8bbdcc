import { realTime, type Clock, type Timer } from '../../../../base/clock.ts';
import { inSlices } from '../../../../base/slices.ts';

/** RabbitMQ's default `collect_statistics_interval`. */
const SAMPLE_MS = 5_000;
/** Older samples are thinned out to one a minute, and removed after an hour. */
const DENSE_MS = 600_000;
const SPARSE_STEP_MS = 60_000;
const KEPT_MS = 3_600_000;
/** The series that are sampled in the background. The others have only rates, from one request to the next. */
const SAMPLED_MAX = 1_000;

/** The current numbers of a queue, an exchange, a virtual host, a connection or a channel. */
export interface Stats {
  /** Its history ends when this object is gone. */
  readonly subject: object;
  /** Always with the same names in the same order. */
  readonly values: Readonly<Record<string, number>>;
}

interface Sample {
  readonly at: number;
  readonly values: readonly number[];
}

/** The past values of one subject, by their position in its `Stats`. */
export class Series {
  /** The change per second between the last two samples. */
  rates: readonly number[] = [];
  /** Only the samples that differ from the one before, oldest first. Undefined if it is not sampled in the background. */
  changes: Sample[] | undefined;
  /** Its values are unknown before this time. */
  knownFrom = Infinity;
  #last: Sample | undefined;

  get isNew(): boolean {
    return this.#last === undefined;
  }

  isDue(now: number): boolean {
    return this.#last === undefined || (this.changes === undefined && now - this.#last.at >= SAMPLE_MS);
  }

  add(sample: Sample): void {
    const last = this.#last;
    const { at, values } = sample;
    if (last !== undefined && at > last.at)
      this.rates = values.map((value, i) => ((value - (last.values[i] ?? 0)) * 1000) / (at - last.at));
    this.#last = sample;
    const newest = this.changes?.at(-1);
    if (this.changes === undefined || values.every((value, i) => value === newest?.values[i])) return;
    this.changes = [...this.changes, sample].filter((one, i, all) => {
      const nextAt = all[i + 1]?.at ?? Infinity;
      if (nextAt > at - DENSE_MS) return true;
      return nextAt > at - KEPT_MS && Math.ceil(one.at / SPARSE_STEP_MS) < Math.ceil(nextAt / SPARSE_STEP_MS);
    });
    this.knownFrom = Math.max(this.knownFrom, at - KEPT_MS);
  }

  /** Before its first sample, the subject did not exist. */
  valueAt(time: number, position: number): number {
    return this.changes?.findLast(({ at }) => at <= time)?.values[position] ?? 0;
  }
}

/** Samples the stats every five seconds, on real time. It begins with the first request, so an unused management API costs nothing. */
export class History {
  readonly #clock: Clock;
  readonly #series = new WeakMap<object, Series>();
  #sampled = new Set<Series>();
  /** Since when every subject has been sampled. */
  #completeSince: number | undefined;

  constructor(clock: Clock) {
    this.#clock = realTime(clock);
  }

  now(): number {
    return this.#clock.now();
  }

  /** `list` gives the most important subjects first. Returns the function that stops the sampling. */
  start(
    list: () => Iterable<Stats | undefined> | Promise<Iterable<Stats | undefined>>,
    supervise: (work: Promise<void>) => void,
  ): () => void {
    let timer: Timer | undefined;
    const tick = (): void => {
      timer = this.#clock.after(SAMPLE_MS, tick);
      const all = list();
      supervise(all instanceof Promise ? all.then((fetched) => this.#sample(fetched)) : this.#sample(all));
    };
    tick();
    return () => timer?.cancel();
  }

  seriesOf(stats: Stats): Series {
    const series = this.#find(stats);
    if (series.isNew && this.#completeSince !== undefined && this.#sampled.size < SAMPLED_MAX)
      this.#adopt(series, this.#sampled);
    if (series.isDue(this.now())) series.add({ at: this.now(), values: Object.values(stats.values) });
    return series;
  }

  #find({ subject }: Stats): Series {
    return this.#series.getOrInsertComputed(subject, () => new Series());
  }

  #adopt(series: Series, sampled: Set<Series>): void {
    sampled.add(series);
    if (series.changes !== undefined) return;
    series.changes = [];
    series.knownFrom = this.#completeSince ?? this.now();
  }

  async #sample(all: Iterable<Stats | undefined>): Promise<void> {
    const at = this.now();
    const before = this.#sampled;
    const sampled = (this.#sampled = new Set<Series>());
    await inSlices(firstOf(all, SAMPLED_MAX), (stats) => {
      if (stats === undefined) return;
      const series = this.#find(stats);
      this.#adopt(series, sampled);
      series.add({ at: this.now(), values: Object.values(stats.values) });
    });
    for (const series of before) if (!sampled.has(series)) series.changes = undefined;
    this.#completeSince = sampled.size < SAMPLED_MAX ? (this.#completeSince ?? at) : undefined;
  }
}

function* firstOf<T>(items: Iterable<T>, count: number): Iterable<T> {
  let left = count;
  for (const item of items) {
    yield item;
    if (item !== undefined && --left === 0) return;
  }
}
