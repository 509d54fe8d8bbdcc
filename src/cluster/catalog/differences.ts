import type { Steps } from '../../base/slices.ts';
import { subjectOf, type Fact } from './facts.ts';
import { SliceCounter } from './slicing.ts';
import { bucketOf, CatalogVersion } from './version.ts';

interface Compared {
  readonly sliceEntries: number;
  readonly version: CatalogVersion;
  facts(): Iterable<Fact>;
  stateOf(fact: Fact): Fact['is'];
}

interface Differences {
  /** The updates, with the deletions of entries that were not listed first. */
  readonly slices: (readonly Fact[])[];
  /** The catalog's version after them. */
  readonly version: CatalogVersion;
}

/** Compares a catalog with the facts that are to replace it, or its `buckets`. Of several facts about one entry, the last counts. */
export function* findDifferences(
  catalog: Compared,
  facts: Iterable<Fact>,
  buckets: ReadonlySet<number> | undefined,
): Steps<Differences> {
  const counter = new SliceCounter(catalog.sliceEntries);
  const wanted = new Map<string, Fact>();
  for (const fact of facts) {
    wanted.set(subjectOf(fact), fact);
    if (counter.endsWith(0)) yield;
  }

  const gone: Fact[] = [];
  for (const fact of buckets?.size === 0 ? [] : catalog.facts()) {
    if (buckets?.has(bucketOf(fact)) !== false && !wanted.has(subjectOf(fact))) {
      const { is: _, ...deletion } = fact;
      gone.push(deletion);
    }
    if (counter.endsWith(0)) yield;
  }

  const version = new CatalogVersion(catalog.version);
  let slice: Fact[] = [];
  const slices = [slice];
  for (const fact of flatten([gone, wanted.values()])) {
    const was = catalog.stateOf(fact);
    const before = JSON.stringify(was ?? null);
    const after = JSON.stringify(fact.is ?? null);
    if (before !== after) {
      slice.push(fact);
      version.update(fact, was);
    }
    if (!counter.endsWith(Math.max(before.length, after.length))) continue;
    if (slice.length > 0) slices.push((slice = []));
    yield;
  }
  return { slices, version };
}

/** Like `flat`, but one fact at a time. */
export function* flatten(parts: Iterable<Iterable<Fact>>): Generator<Fact> {
  for (const part of parts) yield* part;
}
