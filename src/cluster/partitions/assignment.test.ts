import { describe, expect, it } from 'vitest';
import { assign, type Taker } from './assignment.ts';

const takers = (count: number, partitions: number, run = 0): readonly Taker[] =>
  Array.from({ length: count }, (_, i) => ({ id: `node-${run}-${i}`, partitions }));

const sharesOf = (all: readonly Taker[]): readonly number[] =>
  all.map(({ id }) => [...assign(all).values()].filter((leader) => leader === id).length);

describe('assign', () => {
  it('gives every partition but the controller one leader, in shares that differ by at most one', () => {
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

  it('moves little more than the share of a member that joins', () => {
    let moved = 0;
    const runs = 200;
    for (let run = 0; run < runs; run++) {
      const after = assign(takers(4, 16, run));
      for (const [partition, leader] of assign(takers(3, 16, run)))
        if (after.get(partition) !== leader) moved++;
    }
    // On average, 3.75 partitions must move. Assigning by member number would move 11.
    expect(moved / runs).toBeLessThan(5.5);
  });

  it('moves only the partitions of a member that leaves, in whatever order the others acquire them', () => {
    for (let run = 0; run < 100; run++) {
      const all = takers(3 + (run % 6), 16, run);
      const left = all.slice(1);
      const present = new Map([...assign(all)].filter(([, id]) => id !== all[0]?.id));
      const plan = assign(left, present);
      for (const [partition, id] of present) expect(plan.get(partition)).toBe(id);
      for (const [partition, id] of [...plan].reverse())
        expect(assign(left, present.set(partition, id))).toEqual(plan);
    }
  });

  it('assigns every partition, each to a member that is configured for it', () => {
    const leaders = assign([...takers(3, 4), { id: 'raised', partitions: 12 }]);
    expect(leaders.size).toBe(11);
    for (let partition = 4; partition < 12; partition++) expect(leaders.get(partition)).toBe('raised');
  });

  it('assigns nothing when no member is willing to lead', () => {
    expect(assign([]).size).toBe(0);
  });
});
