import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { watchCpuLoad } from './cpu-load.js';

it('reports a load within a second, and takes neither the start nor heartbeats for one', () => {
  const clock = new ManualClock();
  const reports: boolean[] = [];
  let cpuMs = 5_000;
  watchCpuLoad(
    clock,
    (isBusy) => reports.push(isBusy),
    () => cpuMs,
  );
  for (const ms of [15, 30, 150, 1_200, 15]) {
    cpuMs += ms;
    clock.advance(1_000);
  }
  expect(reports).toEqual([false, false, true, true, false]);
});
