import type { Scope } from '../../../transport/net/connection-scope.ts';

interface Flushable {
  readonly scope: Scope;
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
    for (const output of due) output.scope.run(() => output.flushAsScheduled());
  };
}
