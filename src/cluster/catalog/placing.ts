import { HOME } from '../../core/ports/neighbours.js';
import { scoreOf } from '../partitions/assignment.js';
import type { Catalog } from './catalog.js';
import { CHANNEL_KINDS } from './records.js';

/** Chooses partitions for new channels. Home gets none: every node follows its journal, and it does not move to make room. */
export class Placing {
  /** Channels by partition, those that are being made included. */
  readonly #counts: number[];

  constructor(catalog: Catalog, partitions: number) {
    this.#counts = new Array<number>(partitions).fill(0);
    for (const kind of CHANNEL_KINDS)
      for (const { partition } of catalog.channels[kind].values()) this.count(partition, 1);
  }

  /** One of those with the fewest channels; which, the name decides. */
  choose(name: string): number {
    let best = { partition: HOME, count: Infinity, score: 0 };
    this.#counts.forEach((count, partition) => {
      if (partition === HOME || count > best.count) return;
      const score = scoreOf(name, partition);
      if (count < best.count || score > best.score) best = { partition, count, score };
    });
    return best.partition;
  }

  count(partition: number, by: number): void {
    const count = this.#counts[partition];
    if (count !== undefined) this.#counts[partition] = count + by;
  }
}
