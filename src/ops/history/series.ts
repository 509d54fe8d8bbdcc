/** Messages per second. */
export interface Rates {
  readonly inRate: number;
  /** Acknowledged messages. */
  readonly outRate: number;
  /** Messages that left the queue as dead letters. */
  readonly deadLetterRate: number;
}

/** A resource's state at one moment. */
export interface Sample extends Rates {
  readonly ready: number;
  readonly delayed: number;
  readonly inFlight: number;
  /** Unix ms; 0 = no message. Unlike the age, it does not change while a queue is idle. */
  readonly oldestEnqueuedAt: number;
  /** Records and events per second that logs have stored. */
  readonly logRate: number;
  /** Live events, commands and queries per second, and MQTT's messages that no queue gets. */
  readonly liveRate: number;
}

/** A sample as the admin API shows it. */
export interface Point extends Omit<Sample, 'oldestEnqueuedAt'> {
  readonly at: number;
  readonly oldestAgeMs: number;
}

const SUMMED = [
  'ready',
  'delayed',
  'inFlight',
  'inRate',
  'outRate',
  'deadLetterRate',
  'logRate',
  'liveRate',
] as const;

export const NO_RATES: Rates = { inRate: 0, outRate: 0, deadLetterRate: 0 };
export const EMPTY_SAMPLE: Sample = {
  ready: 0,
  delayed: 0,
  inFlight: 0,
  oldestEnqueuedAt: 0,
  logRate: 0,
  liveRate: 0,
  ...NO_RATES,
};

export function addSamples(a: Sample, b: Sample): Sample {
  const oldest = Math.min(a.oldestEnqueuedAt || b.oldestEnqueuedAt, b.oldestEnqueuedAt || a.oldestEnqueuedAt);
  return {
    ready: a.ready + b.ready,
    delayed: a.delayed + b.delayed,
    inFlight: a.inFlight + b.inFlight,
    oldestEnqueuedAt: oldest,
    inRate: a.inRate + b.inRate,
    outRate: a.outRate + b.outRate,
    deadLetterRate: a.deadLetterRate + b.deadLetterRate,
    logRate: a.logRate + b.logRate,
    liveRate: a.liveRate + b.liveRate,
  };
}

/** Adds up the points of several nodes. It ends at the last time that all of them have sampled. */
export function addPoints(byNode: readonly (readonly Point[])[]): readonly Point[] {
  const end = Math.min(...byNode.map((points) => points.at(-1)?.at ?? Infinity));
  const sums = new Map<number, Point>();
  for (const point of byNode.flat().filter(({ at }) => at <= end)) {
    const sum = { ...point };
    const known = sums.get(point.at);
    for (const field of SUMMED) sum[field] = roundRate(sum[field] + (known?.[field] ?? 0));
    sums.set(point.at, { ...sum, oldestAgeMs: Math.max(point.oldestAgeMs, known?.oldestAgeMs ?? 0) });
  }
  return [...sums.values()].sort((a, b) => a.at - b.at);
}

export function roundRate(rate: number): number {
  return Math.round(rate * 100) / 100;
}

/** The history of one resource. It keeps a sample only if it differs from the one before, so an idle resource needs one at most. */
export class Series {
  /** The resource's counters when it was last sampled. */
  arrived = 0;
  acknowledged = 0;
  deadLettered = 0;
  /** The number of the round in which it was last sampled. */
  round = 0;
  /** What came before this time was dropped to save memory. */
  knownSince = 0;
  readonly #changes: { readonly at: number; readonly sample: Sample }[] = [];

  get size(): number {
    return this.#changes.length;
  }

  /** Forgets the samples from before `since`. Unless it `mayGrow`, a new sample replaces the oldest. */
  record(at: number, sample: Sample, since: number, mayGrow: boolean): void {
    const changes = this.#changes;
    if (!isSame(sample, changes.at(-1)?.sample ?? EMPTY_SAMPLE)) {
      changes.push({ at, sample });
      if (!mayGrow && changes.length > 1) {
        changes.shift();
        this.knownSince = changes[0]?.at ?? at;
      }
    }
    while ((changes[1]?.at ?? Infinity) <= since) changes.shift();
    if (changes[0] !== undefined && changes[0].at <= since && isSame(changes[0].sample, EMPTY_SAMPLE))
      changes.shift();
  }

  sampleAt(time: number): Sample {
    return this.#changes.findLast(({ at }) => at <= Math.max(time, this.knownSince))?.sample ?? EMPTY_SAMPLE;
  }
}

function isSame(a: Sample, b: Sample): boolean {
  return a.oldestEnqueuedAt === b.oldestEnqueuedAt && SUMMED.every((field) => a[field] === b[field]);
}
