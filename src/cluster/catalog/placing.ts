import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { scoreOf } from '../partitions/assignment.ts';
import type { Catalog } from './catalog.ts';

/**
 * Chooses the partition of each new channel. It avoids the controller, because every node follows that partition, and it is
 * never rebalanced.
 */
export class Placing {
  /** The number of channels in each partition, including those being created. */
  readonly #counts: number[];
  readonly #blocked: () => readonly number[];

  /** `blocked` lists the partitions that are not served because their data is lost. */
  constructor(catalog: Catalog, partitions: number, blocked: () => readonly number[]) {
    this.#blocked = blocked;
    this.#counts = Array.from({ length: partitions }, (_, partition) => catalog.channelCount(partition));
  }

  /** Chooses a partition with the fewest channels. A hash of the name breaks ties. */
  choose(name: string): number {
    const blocked = this.#blocked();
    let best = { partition: CONTROLLER, count: Infinity, score: 0 };
    this.#counts.forEach((count, partition) => {
      if (partition === CONTROLLER || count > best.count || blocked.includes(partition)) return;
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
