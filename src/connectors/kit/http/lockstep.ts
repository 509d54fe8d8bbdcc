import { nextTurn } from '../../../base/turn.js';

const NOW = Promise.resolve();

/**
 * Lets the requests of one turn of the event loop go through their stages together. A whole request is more code than a processor's
 * caches hold; one stage is not, so all but the first find it warm (ADR-0019). Their order stays.
 */
export class Lockstep {
  #gathering: Promise<void> | undefined;

  /** Resolves when every socket that is readable in this turn was read. */
  gathered(): Promise<void> {
    return (this.#gathering ??= nextTurn().then(() => (this.#gathering = undefined)));
  }

  /** Resolves when the others have come as far. */
  step(): Promise<void> {
    return NOW;
  }
}
