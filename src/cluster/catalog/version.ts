// Nodes compare these digests, so a change to the buckets or the hash needs a new name for `CATALOG_SERVICE`. See
// docs/adr/0082.
import { hash } from 'node:crypto';
import { scoreOf } from '../partitions/assignment.ts';
import { subjectOf, type Fact } from './facts.ts';

const RECORD_BUCKETS = 4096;
const CHANNEL_BUCKETS = 1024;

/** The digest of each bucket that has entries. */
export type Digests = Readonly<Record<number, string>>;

export function bucketOf({ of, key }: Fact): number {
  const score = scoreOf(key, 0);
  return of === 'record' ? score % RECORD_BUCKETS : RECORD_BUCKETS + (score % CHANNEL_BUCKETS);
}

/** A catalog's version: for each bucket, the sum of the hashes of its entries. It does not depend on the changes that led to them. */
export class CatalogVersion {
  readonly #sums: Map<number, bigint>;

  constructor(copied?: CatalogVersion) {
    this.#sums = new Map(copied === undefined ? [] : copied.#sums);
  }

  /** `was` is the state that the fact replaces. */
  update(fact: Fact, was: Fact['is']): void {
    const bucket = bucketOf(fact);
    const sum = (this.#sums.get(bucket) ?? 0n) - hashEntry(fact, was) + hashEntry(fact, fact.is);
    if (sum === 0n) this.#sums.delete(bucket);
    else this.#sums.set(bucket, sum);
  }

  digests(): Digests {
    return Object.fromEntries(Array.from(this.#sums, ([bucket, sum]) => [bucket, sum.toString(32)]));
  }

  /** The buckets in which another catalog has other entries. */
  differingBuckets(other: Digests): ReadonlySet<number> {
    const own = this.digests();
    const used = [...Object.keys(own), ...Object.keys(other)].map(Number);
    return new Set(used.filter((bucket) => own[bucket] !== other[bucket]));
  }
}

function hashEntry(fact: Fact, state: Fact['is']): bigint {
  return state === undefined ? 0n : BigInt(`0x${hash('sha256', subjectOf(fact) + JSON.stringify(state))}`);
}
