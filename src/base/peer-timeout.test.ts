import { expect, it, vi } from 'vitest';
import { ManualClock } from './clock.ts';
import { peerTimeout } from './peer-timeout.ts';

it.each([1, 3000, 45_000])('expires after exactly %i ms in a process that runs', (ms) => {
  const clock = new ManualClock();
  const expire = vi.fn();
  peerTimeout(clock, ms, expire);
  clock.advance(ms - 1);
  expect(expire).not.toHaveBeenCalled();
  clock.advance(1);
  expect(expire).toHaveBeenCalledOnce();
});

it('leaves a second to cancel it after a freeze', () => {
  const clock = new ManualClock();
  const expired: string[] = [];
  const answered = peerTimeout(clock, 10_000, () => expired.push('answered'));
  peerTimeout(clock, 10_000, () => expired.push('silent'));
  clock.freeze(60_000);
  clock.advance(999);
  answered.cancel();
  expect(expired).toEqual([]);
  clock.advance(1);
  expect(expired).toEqual(['silent']);
});
