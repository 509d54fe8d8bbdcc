import { expect, it } from 'vitest';
import { CongestionWindow } from './congestion-window.ts';

it('grows while it is in use and responses are quick, and halves on each slow response, down to the minimum', () => {
  const window = new CongestionWindow(1, 6);
  const sizes = (count: number, tookMs: number, underWay?: number) =>
    Array.from({ length: count }, () => {
      window.answered(tookMs, underWay ?? window.size);
      return window.size;
    });
  expect(sizes(3, 1, 1)).toEqual([2, 2, 2]);
  expect(sizes(5, 1)).toEqual([3, 4, 5, 6, 6]);
  expect(sizes(4, 1_000)).toEqual([3, 2, 1, 1]);
});
