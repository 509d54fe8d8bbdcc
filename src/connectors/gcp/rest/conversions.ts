import type { Slice, Steps } from '../../../base/slices.ts';

const LARGE_BYTES = 64 * 1024;

/** Runs conversions between JSON and Protobuf in slices. A paused one holds about 25 times its input, so large ones run one at a time. */
export class Conversions {
  #last: Promise<unknown> = Promise.resolve();

  run<T>(slice: Slice, inputBytes: number, steps: Steps<T>): T | Promise<T> {
    if (inputBytes <= LARGE_BYTES) return slice.run(steps);
    const result = this.#last.then(async () => {
      if (slice.mustQueue()) await slice.next();
      return slice.run(steps);
    });
    // Neither the result nor the error may stay in memory.
    const forget = (): void => undefined;
    this.#last = result.then(forget, forget);
    return result;
  }
}
