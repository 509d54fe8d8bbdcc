/** Thrown when a computation has used up its `StepBudget`. */
export class StepLimitError extends Error {
  constructor(limit: number) {
    super(`it takes more than ${limit} steps`);
    this.name = 'StepLimitError';
  }
}

/** Bounds work on input from clients. It counts steps instead of time, so the outcome is the same on every machine. */
export class StepBudget {
  readonly limit: number;
  #left: number;

  constructor(limit: number) {
    this.limit = limit;
    this.#left = limit;
  }

  get left(): number {
    return this.#left;
  }

  get spent(): number {
    return this.limit - this.#left;
  }

  /** Throws `StepLimitError` when the budget is exceeded. */
  spend(steps: number): void {
    this.#left -= steps;
    if (this.#left < 0) throw new StepLimitError(this.limit);
  }
}
