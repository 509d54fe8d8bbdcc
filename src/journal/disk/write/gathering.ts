import type { Clock, Timer } from '../../../base/clock.ts';

/** The longest time after one commit for which the next one waits. */
export const GATHER_MS = 2;
/** The most commits that do not wait after waits were in vain. */
const SKIPPED_COMMITS_MAX = 64;

/** A caller waits for this timer, so it keeps the process alive, and no test's clock can stop it. */
export const GATHER_CLOCK: Clock = {
  now: () => performance.now(),
  after(delayMs, run) {
    const timer = setTimeout(run, Math.ceil(delayMs));
    return { cancel: () => clearTimeout(timer) };
  },
};

/**
 * Lets a small commit wait for the other callers that are expected, because a commit costs more CPU time than a dozen entries. A single
 * caller never waits.
 */
export class Gathering {
  readonly #clock: Clock;
  readonly #onDue: () => void;
  #expected = 0;
  #endsAt = -Infinity;
  #timer: Timer | undefined;
  /** The callers that the open batch had when it began to wait, or 0. */
  #callersBefore = 0;
  #commitsToSkip = 0;
  #nextSkip = 1;

  /** `onDue` is called when a wait has lasted long enough. */
  constructor(clock: Clock, onDue: () => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** A commit has ended. `callers` are those that it answers and those that have waited behind it. */
  expect(callers: number): void {
    const isSkipped = this.#commitsToSkip > 0;
    if (isSkipped && callers > 1) this.#commitsToSkip--;
    this.#expected = isSkipped ? 0 : callers;
    this.#endsAt = this.#clock.now() + GATHER_MS;
  }

  /** Whether the open batch, which has this many callers, is to wait for more. */
  waits(callers: number): boolean {
    if (callers === 0 || callers >= this.#expected) return false;
    const leftMs = this.#endsAt - this.#clock.now();
    if (leftMs <= 0) return false;
    if (this.#timer !== undefined) return true;
    this.#callersBefore = callers;
    this.#timer = this.#clock.after(leftMs, this.#timeUp);
    return true;
  }

  /** The write of a batch with this many callers begins. */
  end(callers: number): void {
    this.#timer?.cancel();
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
