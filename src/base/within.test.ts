import { expect, it } from 'vitest';
import { ManualClock } from './clock.ts';
import { within } from './within.ts';

it('resolves when the work finishes, and leaves no timer', async () => {
  const clock = new ManualClock();
  await within(clock, 10, Promise.resolve());
  await expect(within(clock, 10, Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(clock.pending).toBe(0);
});

it('resolves at the timeout, and ignores a later failure', async () => {
  const [clock, work] = [new ManualClock(), Promise.withResolvers()];
  const waited = within(clock, 10, work.promise);
  clock.advance(10);
  await waited;
  work.reject(new Error('late'));
});
