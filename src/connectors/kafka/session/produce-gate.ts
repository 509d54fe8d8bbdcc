import type { Slice } from '../../../base/slices.ts';

/**
 * Starts the Produce requests of one connection in order, and holds them back in three cases:
 * - An earlier request takes several turns of the event loop, or waits for its transaction's coordinator.
 * - This node's registry may lack a new topic or transaction.
 * - A producer's first batch for a partition is not stored yet. A log lets an unknown producer start at any sequence, so if the first
 *   batch failed and the second were stored, the first could never be stored before it.
 */
export class ProduceGate {
  readonly #slice: Slice;
  readonly #firstBatches = new Set<Promise<unknown>>();
  /** Resolves when the last request that is held has started. Once one has been refused, all later ones are. */
  #lastHeld: Promise<unknown> | undefined;

  constructor(slice: Slice) {
    this.#slice = slice;
  }

  /** Rejects without calling `start` if what the request has waited for has failed. */
  pass<T>(current: () => Promise<void> | undefined, start: () => Promise<T>): Promise<T> {
    const isOpen = this.#lastHeld === undefined && this.#firstBatches.size === 0 && current() === undefined;
    if (isOpen) return start();
    const started = Promise.resolve(this.#lastHeld).then(async () => {
      await Promise.all(this.#firstBatches);
      await this.#slice.next();
      await current();
      if (this.#lastHeld === started) this.#lastHeld = undefined;
      return { result: start() };
    });
    this.#lastHeld = started;
    return started.then(({ result }) => result);
  }

  /** Holds later requests until the returned function is called. */
  hold(): () => void {
    const released = Promise.withResolvers<undefined>();
    this.holdFor(released.promise);
    return () => released.resolve(undefined);
  }

  /** Holds later requests until `stored` resolves, and refuses them for good if it rejects. */
  holdFor(stored: Promise<unknown>): void {
    this.#firstBatches.add(stored);
    stored.then(
      () => this.#firstBatches.delete(stored),
      () => undefined,
    );
  }
}
