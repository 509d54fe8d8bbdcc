import { nextTurn } from '../../base/turn.js';

/** Work that yields wherever the event loop may run other tasks. */
export type Sliced<T> = Generator<void, T>;

/** Runs the work, waiting one tick at each yield. Work that never yields completes synchronously. */
export async function inSlices<T>(work: Sliced<T>): Promise<T> {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
    await nextTurn();
  }
}
