import type { Clock } from './clock.js';

/** Waits for `work`, for `ms` at most: then it goes on unwaited. Rejects when `work` does in that time. */
export function within(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(ms, resolve);
    work.finally(() => timer.cancel()).then(() => resolve(), reject);
  });
}
