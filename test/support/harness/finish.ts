import type { ManualClock } from '../../../src/base/clock.ts';
import { nextTurn } from '../../../src/base/turn.ts';

const TURNS_MAX = 20_000;

/** A millisecond of a manual clock, and all that follows from it. */
export async function turn(clock: ManualClock): Promise<void> {
  clock.advance(1);
  await new Promise((resolve) => setImmediate(resolve));
}

/** Moves a manual clock in steps. After each, the work that it has woken goes on, and can set its next timer. */
export async function passTime(clock: ManualClock, ms: number, stepMs: number): Promise<void> {
  await nextTurn();
  for (let left = ms; left > 0; left -= stepMs) {
    clock.advance(Math.min(left, stepMs));
    await nextTurn();
  }
}

/** Lets `work` come to its end in the time of a manual clock. */
export async function finish<T>(clock: ManualClock, work: Promise<T>): Promise<T> {
  const state = { isDone: false };
  const watched = work.finally(() => (state.isDone = true));
  watched.catch(() => undefined);
  for (let i = 0; i < TURNS_MAX && !state.isDone; i++) await turn(clock);
  return watched;
}
