import { expect, it } from 'vitest';
import { passTime } from '../../test/support/harness/finish.ts';
import { ManualClock } from '../base/clock.ts';
import { BRIEF_WAIT_MS, HeldCalls } from './held-calls.ts';

it.each([30_000, Infinity])('ends a wait of %d ms soon after the node begins to stop', async (waitMs) => {
  const clock = new ManualClock();
  let isStopping = false;
  const held = new HeldCalls({ clock, waitMs, isStopping: () => isStopping }, 'no leader');
  const outcome = held.hold(() => Promise.resolve()).catch((error: unknown) => error);
  await passTime(clock, 10_000, 1_000);
  expect(held.size).toBe(1);
  isStopping = true;
  await passTime(clock, BRIEF_WAIT_MS, 1_000);
  expect(held.size).toBe(0);
  expect(await outcome).toMatchObject({ kind: 'unavailable' });
});
