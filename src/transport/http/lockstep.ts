import { nextTurn } from '../../base/turn.ts';

const NOW = Promise.resolve();

/**
 * Runs all requests of one event-loop tick through each processing stage together, in their original order. The code
 * for a whole request does not fit in the CPU's caches, but the code for one stage does, so it is cached for every
 * request after the first (ADR-0019).
 */
export class Lockstep {
  #gathering: Promise<void> | undefined;

  /** Resolves after every socket that is readable in this tick has been read. */
  gathered(): Promise<void> {
    return (this.#gathering ??= nextTurn().then(() => (this.#gathering = undefined)));
  }

  /** Yields, so that the other requests of this tick reach the same stage first. */
  step(): Promise<void> {
    return NOW;
  }
}
