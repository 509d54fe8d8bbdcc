import { describe, expect, it } from 'vitest';
import { assign, type Taker } from './assignment.js';

const takers = (count: number, partitions: number, run = 0): readonly Taker[] =>
  Array.from({ length: count }, (_, i) => ({ id: `node-${run}-${i}`, partitions }));

const sharesOf = (all: readonly Taker[]): readonly number[] =>
  all.map(({ id }) => [...assign(all).values()].filter((owner) => owner === id).length);

describe('assign', () => {
  it('gives every partition but home one owner, in shares that differ by one at most', () => {
    for (const partitions of [2, 5, 16, 256]) {
      for (let count = 1; count <= 9; count++) {
        const all = takers(count, partitions);
        expect([...assign(all).keys()].sort((a, b) => a - b)).toEqual(
          Array.from({ length: partitions - 1 }, (_, i) => i + 1),
        );
        const shares = sharesOf(all);
        expect(Math.max(...shares) - Math.min(...shares)).toBeLessThanOrEqual(1);
      }
    }
  });

  it('does not depend on the order in which a node lists the members', () => {
    const all = takers(5, 16);
    expect(assign(all.toReversed())).toEqual(assign(all));
  });

  it('moves little more than the share of a member that comes', () => {
    let moved = 0;
    const runs = 200;
    for (let run = 0; run < runs; run++) {
      const after = assign(takers(4, 16, run));
      for (const [partition, owner] of assign(takers(3, 16, run)))
        if (after.get(partition) !== owner) moved++;
    }
    // 3.75 have to; numbering the members would move 11.
    expect(moved / runs).toBeLessThan(5.5);
  });

  it('gives nobody a partition that it does not know of, and leaves none out', () => {
    const owners = assign([...takers(3, 4), { id: 'raised', partitions: 12 }]);
    expect(owners.size).toBe(11);
    for (let partition = 4; partition < 12; partition++) expect(owners.get(partition)).toBe('raised');
  });

  it('has no owners without takers', () => {
    expect(assign([]).size).toBe(0);
  });
});
