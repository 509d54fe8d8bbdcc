/** How long all jobs together may work before the event loop gets a turn, apart from the last step. */
const SLICE_MS = 10;

/** Does one short step, and returns whether more can be done at once. It must not throw. */
export type Job = () => boolean;

/** Runs any number of jobs within one budget of time for each turn of the event loop. A budget for each would add up. */
export class SharedSlices {
  /** In the order of their next steps. */
  readonly #due = new Set<Job>();
  #spentMs = 0;
  #hasNextTurn = false;
  #isWorking = false;

  /** Runs the job until it has nothing to do: at once while the budget lasts, and then in later turns. */
  wake(job: Job): void {
    this.#due.add(job);
    this.#work();
  }

  /** Runs a generator to its end. It may be paused at each `yield`. */
  run<T>(steps: Generator<void, T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.wake(() => {
        try {
          const step = steps.next();
          if (step.done === true) resolve(step.value);
          return step.done !== true;
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
          return false;
        }
      });
    });
  }

  #work(): void {
    if (this.#isWorking || this.#spentMs >= SLICE_MS) return;
    this.#isWorking = true;
    const startedAt = performance.now() - this.#spentMs;
    for (const job of this.#due) {
      this.#due.delete(job);
      if (job()) this.#due.add(job);
      this.#spentMs = performance.now() - startedAt;
      if (this.#spentMs >= SLICE_MS) break;
    }
    this.#isWorking = false;
    if (this.#hasNextTurn) return;
    this.#hasNextTurn = true;
    setImmediate(() => {
      this.#hasNextTurn = false;
      this.#spentMs = 0;
      if (this.#due.size > 0) this.#work();
    });
  }
}
