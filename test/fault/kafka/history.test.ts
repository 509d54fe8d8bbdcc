import { describe, expect, it } from 'vitest';
import { problemsIn, Register, type History, type Transaction } from './history.js';

/** Two plain records, a committed, an aborted and an undecided transaction over two partitions, and their consumption. */
function sound(): History {
  const [yes, no, maybe] = (['committed', 'aborted', 'unknown'] as const).map((outcome): Transaction => ({
    name: outcome,
    outcome,
  }));
  const sent = [
    { producer: 'p', partition: 0, value: 'a', offset: 0 },
    { producer: 'p', partition: 0, value: 'b', offset: 1 },
    { producer: 't', partition: 0, value: 'yes0', offset: 2, transaction: yes },
    { producer: 't', partition: 1, value: 'yes1', offset: 0, transaction: yes },
    { producer: 't', partition: 0, value: 'no0', offset: 4, transaction: no },
    { producer: 't', partition: 0, value: 'maybe0', offset: 6, transaction: maybe },
    { producer: 't', partition: 1, value: 'maybe1', offset: 2, transaction: maybe },
  ];
  const logOf = (partition: number) =>
    sent
      .filter((one) => one.partition === partition && one.transaction !== no)
      .map(({ offset, value }) => ({ offset, value }));
  return {
    sent,
    logs: [logOf(0), logOf(1)],
    reads: [0, 1].map((partition) => ({ partition, from: 0, to: 8, entries: logOf(partition) })),
    fetchedOffsets: [{ name: 'group', offset: 8, allowed: [8] }],
  };
}

describe("the Kafka ledger's checker", () => {
  it('accepts a sound history', () => {
    expect(problemsIn(sound())).toEqual([]);
  });

  it.each<[string, (history: History) => unknown]>([
    ['lost: b', ({ logs }) => logs[0]!.splice(1, 1)],
    ['lost: yes1', ({ logs }) => logs[1]!.shift()],
    ['duplicated: b', ({ logs }) => logs[0]!.push({ offset: 9, value: 'b' })],
    [
      'reordered: a',
      ({ logs }) => logs[0]!.splice(0, 2, { offset: 0, value: 'b' }, { offset: 1, value: 'a' }),
    ],
    [
      'offset changed: maybe1 from 2 to 3',
      ({ logs }) => logs[1]!.splice(1, 1, { offset: 3, value: 'maybe1' }),
    ],
    ['offset repeated: 2 in partition 1', ({ logs }) => logs[1]!.push({ offset: 2, value: 'other' })],
    ['never sent: a in partition 1', ({ logs }) => logs[1]!.push({ offset: 9, value: 'a' })],
    ['partly visible: unknown', ({ logs }) => logs[1]!.pop()],
    ['aborted but visible: aborted', ({ logs }) => logs[0]!.splice(3, 0, { offset: 4, value: 'no0' })],
    [
      'read differs from the log: offsets 4 to 5 of partition 0',
      ({ reads }) => reads.push({ partition: 0, from: 4, to: 5, entries: [{ offset: 4, value: 'no0' }] }),
    ],
    [
      'read differs from the log: offsets 0 to 1 of partition 1',
      ({ reads }) => reads.push({ partition: 1, from: 0, to: 1, entries: [] }),
    ],
    ['never consumed: 2 records of partition 1', ({ reads }) => reads.pop()],
    [
      'committed offset lost: group is 3, not 8',
      ({ fetchedOffsets }) => fetchedOffsets.push({ name: 'group', offset: 3, allowed: [8] }),
    ],
  ])('finds what was planted: %s', (problem, plant) => {
    const history = sound();
    plant(history);
    expect(problemsIn(history)).toContain(problem);
  });

  it('allows an offset to be the last confirmed one, or one without an answer', async () => {
    const register = new Register('group');
    register.committing(1)();
    register.committing(2);
    register.committing(3)();
    const { allowed } = await register.observe(async () => {
      register.committing(4)();
      return 3;
    });
    expect(allowed).toEqual([3, 2, 4]);
  });
});
