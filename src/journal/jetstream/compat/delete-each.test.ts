import { expect, it } from 'vitest';
import { sampleBy } from '../../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../../base/clock.ts';
import { deleteEach } from './delete-each.ts';
import type { StoredMessage } from '../stream.ts';

const messages = (subjects: readonly string[]): readonly StoredMessage[] =>
  subjects.map((subject, i) => ({ seq: i + 1, subject, payload: Buffer.from(subject) }));

it("does not delete a sequence at which only the stream's leader has a message of the subject", async () => {
  const [leader, others] = [messages(['goes', 'goes', 'goes']), messages(['goes', 'stays', 'goes'])];
  const removed: number[] = [];
  const stream = {
    mayDiffer: true,
    sample: sampleBy((seq) => Promise.resolve(others[seq - 1])),
    find: (_subject: string, seq: number) => Promise.resolve(leader[seq - 1]),
    remove: (seq: number) => Promise.resolve(void removed.push(seq)),
  };
  await deleteEach({ stream, clock: new ManualClock() }, { subject: 'goes', below: Infinity, known: [] });
  expect(removed).toEqual([1, 3]);
});
