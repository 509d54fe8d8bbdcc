import { expect, it, vi } from 'vitest';
import { nextTurn } from '../../../base/turn.js';
import { FlushQueue } from './flush-queue.js';

it('flushes in order at the end of the turn, and leaves what a flush adds to the next', async () => {
  const queue = new FlushQueue();
  const flushed: string[] = [];
  const output = (name: string) => ({ flushAsScheduled: () => void flushed.push(name) });
  queue.add(output('first'));
  queue.add({ flushAsScheduled: () => queue.add(output('later')) });
  queue.add(output('second'));
  await nextTurn();
  expect(flushed).toEqual(['first', 'second']);
  await nextTurn();
  expect(flushed).toEqual(['first', 'second', 'later']);
});

it('flushes the others when one fails, and reports the failure', async () => {
  const queue = new FlushQueue();
  const next = { flushAsScheduled: vi.fn() };
  let report: unknown;
  queue.add({
    flushAsScheduled: () => {
      vi.spyOn(process, 'nextTick').mockImplementationOnce((callback) => (report = callback));
      throw new Error('broken');
    },
  });
  queue.add(next);
  await nextTurn();
  expect(next.flushAsScheduled).toHaveBeenCalledOnce();
  expect(report).toThrow('broken');
});
