import { vi } from 'vitest';
import { Slice } from '../../../src/base/slices.ts';

/** Until the test ends, every slice is spent after so many steps, as on a broker that is very busy. */
export function shortenSlices(steps: number): void {
  const checks = new WeakMap<Slice, number>();
  vi.spyOn(Slice.prototype, 'isSpent').mockImplementation(function (this: Slice) {
    const count = checks.get(this) ?? 0;
    checks.set(this, count + 1);
    return count % (steps + 1) === 0;
  });
}
