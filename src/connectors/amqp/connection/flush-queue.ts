interface Flushable {
  flushAsScheduled(): void;
}

/** Flushes all connections that have output at the end of a turn. An immediate for each would cost as much as its write. */
export class FlushQueue {
  #due: Flushable[] = [];

  add(output: Flushable): void {
    if (this.#due.push(output) === 1) setImmediate(this.#flushAll);
  }

  readonly #flushAll = (): void => {
    const due = this.#due;
    this.#due = [];
    for (const output of due) {
      try {
        output.flushAsScheduled();
      } catch (error) {
        // The other connections must still get their output.
        process.nextTick(() => {
          throw error;
        });
      }
    }
  };
}
