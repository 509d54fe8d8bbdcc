import type { Clock } from '../../../base/clock.ts';

/** With less room than this below a limit, the counts are fetched before each new group or id. */
const EXACT_WITHIN = 256;
const COUNTS_AGE_MS_MAX = 1_000;

export interface Counts {
  readonly partition: number;
  readonly groups: number;
  readonly ids: number;
}

type Counted = 'groups' | 'ids';

/** The last known counts of all partitions, for the limits that apply to the whole cluster. */
export class ClusterCounts {
  readonly #fetch: () => Promise<readonly Counts[]>;
  readonly #realTime: Clock;
  readonly #counts = new Map<number, Counts>();
  #fetching: Promise<void> | undefined;
  #fetchedAt = -Infinity;

  /** `fetch` leaves out the partitions that do not answer, and never rejects. */
  constructor(fetch: () => Promise<readonly Counts[]>, realTime: Clock) {
    this.#fetch = fetch;
    this.#realTime = realTime;
  }

  outside(partition: number, counted: Counted): number {
    let sum = 0;
    for (const counts of this.#counts.values()) if (counts.partition !== partition) sum += counts[counted];
    return sum;
  }

  /** Call it before a partition creates a group or an id. It waits only near the limit. */
  async update(own: Counts, counted: Counted, limit: number): Promise<void> {
    this.#counts.set(own.partition, own);
    const isNear = limit - own[counted] - this.outside(own.partition, counted) < EXACT_WITHIN;
    if (!isNear && Math.abs(this.#realTime.now() - this.#fetchedAt) < COUNTS_AGE_MS_MAX) return;
    this.#fetching ??= this.#fetch().then((all) => {
      for (const counts of all) this.#counts.set(counts.partition, counts);
      this.#fetchedAt = this.#realTime.now();
      this.#fetching = undefined;
    });
    if (isNear) await this.#fetching;
  }
}
