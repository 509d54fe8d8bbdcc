import { nextTurn } from '../../base/turn.js';
import type { Pausable } from './json-scan.js';

/** Other work runs after this time. */
const SLICE_MS = 4;

/** Unlike `inSlices`, it reads the time after every step, because one step can take milliseconds. */
export async function withPauses<T>(work: Pausable<T>): Promise<T> {
  let pauseAt = performance.now() + SLICE_MS;
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    if (performance.now() < pauseAt) continue;
    await nextTurn();
    pauseAt = performance.now() + SLICE_MS;
  }
}
