import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { collectNearLimit } from './memory-guard.ts';

const MIB = 2 ** 20;

it('collects only near the limit, and again only after more has been allocated', () => {
  const clock = new ManualClock();
  let bytes = 0;
  const memory = { residentBytes: () => bytes, collectGarbage: vi.fn(), trim: vi.fn() };
  collectNearLimit(clock, 512 * MIB, memory, () => bytes);
  const collections = [300, 400, 420, 440].map((size) => {
    bytes = size * MIB;
    clock.advance(1000);
    return memory.collectGarbage.mock.calls.length;
  });
  expect(collections).toEqual([0, 1, 1, 2]);
});
