import { PassThrough } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { nextTurn } from '../../../base/turn.ts';
import { FlushQueue } from './flush-queue.ts';
import { silentLog } from '../../../base/log.ts';
import { openScope } from '../../../transport/net/connection-scope.ts';
import { allowInternalErrors } from '../../../../test/support/harness/internal-errors.ts';

allowInternalErrors(/Error: broken/);

it('flushes in order at the end of the turn, and leaves what a flush adds to the next', async () => {
  const queue = new FlushQueue();
  const scope = openScope(new PassThrough(), silentLog);
  const flushed: string[] = [];
  const output = (name: string) => ({ scope, flushAsScheduled: () => void flushed.push(name) });
  queue.add(output('first'));
  queue.add({ scope, flushAsScheduled: () => queue.add(output('later')) });
  queue.add(output('second'));
  await nextTurn();
  expect(flushed).toEqual(['first', 'second']);
  await nextTurn();
  expect(flushed).toEqual(['first', 'second', 'later']);
});

it('flushes the others when one fails, and closes only that connection', async () => {
  const queue = new FlushQueue();
  const broken = new PassThrough();
  const healthy = new PassThrough();
  const next = { scope: openScope(healthy, silentLog), flushAsScheduled: vi.fn() };
  queue.add(next);
  queue.add({
    scope: openScope(broken, silentLog),
    flushAsScheduled: () => {
      throw new Error('broken');
    },
  });
  queue.add(next);
  await nextTurn();
  expect(next.flushAsScheduled).toHaveBeenCalledTimes(2);
  expect([broken.destroyed, healthy.destroyed]).toEqual([true, false]);
});
