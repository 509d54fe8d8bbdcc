import type { Member } from '../contract.ts';
import { reportOf } from '../partitions/reports.ts';

/** Remembers which leaders the other members have reported, so that a returning node can tell that it has missed one. */
export class SeenLeaders {
  /** By partition: the two highest epochs. */
  readonly #epochs: (readonly [latest: number, before: number])[] = [];

  note(member: Member): void {
    for (const { partition, epoch } of reportOf(member).owns) {
      const [latest = 0] = this.#epochs[partition] ?? [];
      if (epoch > latest) this.#epochs[partition] = [epoch, latest];
    }
  }

  /**
   * Whether a member has reported leading the partition in an epoch between these two. An epoch that nobody has reported
   * does not count, because its leader may never have opened the partition.
   */
  hasBetween(partition: number, after: number, before: number): boolean {
    return this.#epochs[partition]?.some((epoch) => epoch > after && epoch < before) === true;
  }
}
