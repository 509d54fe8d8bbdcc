import { Slice } from '../../../src/base/slices.ts';

/** Longer than a turn, so that all other work is paused too. */
const STALL_MS = 16;
const STALLS_MAX = 6;
const STALL_CHANCE = 0.25;

/**
 * Stops this process in some steps of sliced work, as a busy machine does now and then. A test that waits for a fixed number of
 * turns then fails at once. The returned function allows further stalls.
 */
export function stallSlices(): () => void {
  const never = new Int32Array(new SharedArrayBuffer(4));
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called with its slice
  const { isSpent } = Slice.prototype;
  let stallsLeft = 0;
  Slice.prototype.isSpent = function (this: Slice): boolean {
    if (isSpent.call(this)) return true;
    if (stallsLeft > 0 && Math.random() < STALL_CHANCE) {
      stallsLeft--;
      Atomics.wait(never, 0, 0, STALL_MS);
    }
    return false;
  };
  return () => {
    stallsLeft = STALLS_MAX;
  };
}
