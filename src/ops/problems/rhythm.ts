/** A shorter absence is a restart, not a schedule. */
const ABSENCE_MS_MIN = 5 * 60_000;
/** A visit is overdue after this many times the last absence. */
const OVERDUE_FACTOR = 1.5;

/**
 * Recognizes a consumer that comes at intervals, as a batch job does: after a long absence, it stays for a shorter time and leaves again.
 * A consumer that returns after an outage stays.
 */
export class Rhythm {
  #isPresent = false;
  #changedAt: number;
  #lastAbsenceMs = 0;
  #expectedBy = 0;

  constructor(now: number) {
    this.#changedAt = now;
  }

  note(isPresent: boolean, now: number): void {
    if (isPresent === this.#isPresent) return;
    const lastedMs = now - this.#changedAt;
    this.#isPresent = isPresent;
    this.#changedAt = now;
    if (isPresent) this.#lastAbsenceMs = Math.max(lastedMs, now < this.#expectedBy ? this.#lastAbsenceMs : 0);
    else {
      const isVisit = this.#lastAbsenceMs >= ABSENCE_MS_MIN && lastedMs < this.#lastAbsenceMs;
      this.#expectedBy = isVisit ? now + OVERDUE_FACTOR * this.#lastAbsenceMs : 0;
    }
  }

  isResting(now: number): boolean {
    return !this.#isPresent && now < this.#expectedBy;
  }
}
