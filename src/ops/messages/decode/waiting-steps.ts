import { Slice } from '../../../base/slices.ts';

/** Like `Steps`, but a step may yield a promise, such as that of a schema which is being loaded. The next step waits for it. */
export type WaitingSteps<T = void> = Generator<Promise<void> | void, T>;

/** The value, once it is there. */
export function* waitFor<T>(value: T | Promise<T>): WaitingSteps<T> {
  if (!(value instanceof Promise)) return value;
  let result: T | undefined;
  yield value.then((resolved: T) => {
    result = resolved;
  });
  return result as T;
}

/** Runs a job in slices. */
export async function runWaiting<T>(steps: WaitingSteps<T>, slice = new Slice()): Promise<T> {
  for (;;) {
    if (slice.isSpent()) await slice.next();
    const step = steps.next();
    if (step.done === true) return step.value;
    if (step.value instanceof Promise) await step.value;
  }
}

/** Runs small work without its pauses. It still waits for its promises. */
export function* withoutPauses<T>(steps: WaitingSteps<T>): WaitingSteps<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    if (step.value instanceof Promise) yield step.value;
  }
}
