/** The upper bounds of the buckets, in seconds. */
const BOUNDS = [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

type Labels = Readonly<Record<string, string>>;

/** One line of a metric. Histograms add the suffix `_bucket`, `_sum` or `_count` to the metric's name. */
export interface MetricSample {
  readonly suffix?: string;
  readonly labels?: Labels;
  readonly value: number;
}

/** Counts durations in plain numbers, so that the message path needs no metrics library. */
export class DurationHistogram {
  /** Observations per bucket, not cumulative. The last bucket has no upper bound. */
  readonly #counts = new Float64Array(BOUNDS.length + 1);
  #seconds = 0;

  observe(ms: number): void {
    const seconds = ms / 1000;
    let bucket = 0;
    while (bucket < BOUNDS.length && seconds > (BOUNDS[bucket] as number)) bucket++;
    (this.#counts[bucket] as number)++;
    this.#seconds += seconds;
  }

  /** Adds the observations of another histogram to this one. */
  add(other: DurationHistogram | undefined): this {
    if (other === undefined) return this;
    other.#counts.forEach((count, bucket) => ((this.#counts[bucket] as number) += count));
    this.#seconds += other.#seconds;
    return this;
  }

  samples(labels: Labels = {}): MetricSample[] {
    let count = 0;
    const buckets = Array.from(this.#counts, (inBucket, bucket) => ({
      suffix: '_bucket',
      labels: { ...labels, le: String(BOUNDS[bucket] ?? '+Inf') },
      value: (count += inBucket),
    }));
    return [
      ...buckets,
      { suffix: '_sum', labels, value: this.#seconds },
      { suffix: '_count', labels, value: count },
    ];
  }
}
