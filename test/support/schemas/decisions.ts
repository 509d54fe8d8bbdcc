import * as fc from 'fast-check';

const DECISIONS = 200;

/** A decision depends on its place in the schema, so a changed one leaves the rest of the schema as it was. */
export type Choose = <T>(place: string, options: readonly T[]) => T;

function chooser(decisions: readonly number[]): Choose {
  return (place, options) => {
    let hash = 7;
    for (const character of place) hash = (hash * 31 + character.charCodeAt(0)) % 1_000_003;
    return options[decisions[hash % DECISIONS]! % options.length]!;
  };
}

/** The texts of two different schemas, which are built from the same random decisions except for a few. */
export function relatedPairs(build: (pick: Choose) => string): fc.Arbitrary<readonly [string, string]> {
  return fc
    .tuple(
      fc.array(fc.noBias(fc.nat(10_000)), { minLength: DECISIONS, maxLength: DECISIONS }),
      fc.array(fc.noBias(fc.nat(DECISIONS - 1)), { minLength: 3, maxLength: 20 }),
    )
    .map(([decisions, changed]) => {
      const others = decisions.map((value, index) => (changed.includes(index) ? value + 1 + index : value));
      return [build(chooser(decisions)), build(chooser(others))] as const;
    })
    .filter(([one, other]) => one !== other);
}
