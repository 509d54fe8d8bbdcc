// How connections and jobs ask for the time of the event loop (ADR-0065).
import { performance } from 'node:perf_hooks';
import { nextTick } from 'node:process';
import { setImmediate } from 'node:timers';
import { FairScheduler } from './fair-scheduler.ts';
import { nextTurn } from './turn.ts';

/** Reading the time costs as much as a cheap item. */
const ITEMS_PER_STEP = 16;
const RESOLVED = Promise.resolve();

/** All brokers of a thread share it, as they share the event loop. */
const scheduler = new FairScheduler({
  now: () => performance.now(),
  afterPoll: (callback) => void setImmediate(callback),
  // A tick that is queued by a promise callback runs when no such callback is left.
  afterPromises: (callback) => void RESOLVED.then(() => nextTick(callback)),
});

/** Whether at least `count` slices are paused until a later turn. */
export function hasWaitingSlices(count = 1): boolean {
  return scheduler.waitingCount >= count;
}

/** Work that may be paused at each `yield`. */
export type Steps<T = void> = Generator<void, T>;

/** One connection's or one job's share of each turn. Before each step: `if (slice.isSpent()) await slice.next()`. */
export class Slice {
  readonly #share = scheduler.createShare();
  #waiters: (() => void)[] | undefined;

  /** Whether the next step has to wait. If not, the time from now on is charged to this slice. */
  isSpent(): boolean {
    return !scheduler.tryStep(this.#share);
  }

  /** Like `isSpent`, for a step that must not overtake those that wait for this slice. */
  mustQueue(): boolean {
    return this.#waiters !== undefined || this.isSpent();
  }

  /** Resolves in a later turn that has time for another step. The calls on one slice resolve in order. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      if ((this.#waiters ??= []).push(resolve) === 1) this.#queue();
    });
  }

  /** Runs the steps to their end. It returns a promise only if it had to pause them. */
  run<T>(steps: Steps<T>): T | Promise<T> {
    const step = this.#advance(steps);
    return step.done === true ? step.value : this.#runLater(steps);
  }

  async #runLater<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      await this.next();
      const step = this.#advance(steps);
      if (step.done === true) return step.value;
    }
  }

  #advance<T>(steps: Steps<T>): IteratorResult<void, T> {
    for (;;) {
      const step = steps.next();
      if (step.done === true || this.isSpent()) return step;
    }
  }

  #queue(): void {
    scheduler.wait(this.#share, () => {
      const waiters = this.#waiters ?? [];
      waiters.shift()?.();
      if (waiters.length > 0) this.#queue();
      else this.#waiters = undefined;
    });
  }
}

/** Runs a job in a slice of its own. */
export async function runInSlices<T>(steps: Steps<T>): Promise<T> {
  const slice = new Slice();
  if (slice.isSpent()) await slice.next();
  return slice.run(steps);
}

/** Runs one step in each turn, the first at once. It is for work that must pause at the same points on every machine. */
export async function runInTurns<T>(steps: Steps<T>): Promise<T> {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    await nextTurn();
  }
}

/** For a caller that must not be interrupted, and whose input is bounded in another way. */
export function runAtOnce<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Like `map`, with one step for each item. */
export function* mapInSteps<Item, Result>(
  items: Iterable<Item>,
  resultOf: (item: Item) => Result,
): Steps<Result[]> {
  const results: Result[] = [];
  for (const item of items) {
    results.push(resultOf(item));
    yield;
  }
  return results;
}

/** Calls `each` for every item, and lets other work run in between. The iterable must tolerate changes while it is paused. */
export async function inSlices<T>(items: Iterable<T>, each: (item: T) => void): Promise<void> {
  const slice = new Slice();
  let count = 0;
  for (const item of items) {
    each(item);
    if (++count % ITEMS_PER_STEP === 0 && slice.isSpent()) await slice.next();
  }
}
