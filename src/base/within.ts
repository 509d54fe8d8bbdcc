import { realTime, type Clock } from './clock.ts';

/** Waits for `work`, for at most `ms` of real time, and then leaves it running. Rejects when `work` does in that time. */
export function within(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = realTime(clock).after(ms, resolve);
    work.finally(() => timer.cancel()).then(() => resolve(), reject);
  });
}

/** Waits for `ms` of real time. */
export function realSleep(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => realTime(clock).after(ms, resolve));
}
