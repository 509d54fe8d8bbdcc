/** The longest time after one commit for which the next one waits. */
export const GATHER_MS = 2;
/** The most commits that do not wait after waits were in vain. */
const SKIPPED_COMMITS_MAX = 64;

/**
 * Lets a small commit wait for the other callers that are expected, because a commit costs more CPU time than a dozen entries. A single
 * caller never waits. Its timer is Node's own, since a commit must not depend on a clock that a test has stopped.
 */
export class Gathering {
  readonly #onDue: () => void;
  #expected = 0;
  #endsAt = -Infinity;
  #timer: NodeJS.Timeout | undefined;
  /** The callers that the open batch had when it began to wait, or 0. */
  #callersBefore = 0;
  #commitsToSkip = 0;
  #nextSkip = 1;

  /** `onDue` is called when a wait has lasted long enough. */
  constructor(onDue: () => void) {
    this.#onDue = onDue;
  }

  /** A commit has ended. `callers` are those that it answers and those that have waited behind it. */
  expect(callers: number): void {
    const isSkipped = this.#commitsToSkip > 0;
    if (isSkipped && callers > 1) this.#commitsToSkip--;
    this.#expected = isSkipped ? 0 : callers;
    this.#endsAt = performance.now() + GATHER_MS;
  }

  /** Whether the open batch, which has this many callers, is to wait for more. */
  waits(callers: number): boolean {
    if (callers === 0 || callers >= this.#expected) return false;
    const leftMs = this.#endsAt - performance.now();
    if (leftMs <= 0) return false;
    if (this.#timer !== undefined) return true;
    this.#callersBefore = callers;
    this.#timer = setTimeout(this.#timeUp, Math.ceil(leftMs));
    return true;
  }

  /** The write of a batch with this many callers begins. */
  end(callers: number): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#callersBefore === 0) return;
    // Callers that wait for their answers before they send more would otherwise lose that time in every commit.
    if (callers === this.#callersBefore) {
      this.#commitsToSkip = this.#nextSkip;
      this.#nextSkip = Math.min(2 * this.#nextSkip, SKIPPED_COMMITS_MAX);
    } else this.#nextSkip = Math.ceil(this.#nextSkip / 2);
    this.#callersBefore = 0;
  }

  readonly #timeUp = (): void => {
    this.#expected = 0;
    this.#onDue();
  };
}
