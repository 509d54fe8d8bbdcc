// Fuzz cases that misbehave on their third call, for testing `runFuzzer`.
import type { FuzzCase } from './mutator.ts';

function onThirdCall(misbehave: () => unknown): FuzzCase {
  let calls = 0;
  return () => ++calls < 3 || misbehave() !== undefined;
}

export const hangs = onThirdCall(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0));
export const fillsHeap = onThirdCall(() => Array.from({ length: 400 }, () => new Array(100_000).fill(0.5)));
export const allocatesBuffer = onThirdCall(() => Buffer.allocUnsafe(32 * 2 ** 20));
