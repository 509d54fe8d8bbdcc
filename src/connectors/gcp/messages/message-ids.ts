import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';

export const ID_STEP = 10;

export interface MessageIdSource {
  /** Reserves ids in the background. */
  prepare?(): void;
  /**
   * Returns undefined if `count` ids are available, and otherwise a promise that resolves when they
   * are.
   */
  ready?(count: number): Promise<void> | undefined;
  next(): string;
  /** Takes `count` ids of one length, each `ID_STEP` above the one before, and returns the first. Undefined if it has no such run. */
  nextRun?(count: number): string | undefined;
}

/**
 * Mints strictly rising message ids of 17 digits, like Google's. The first sixteen are the clock's
 * microseconds, advanced when more than 1,000 ids are minted in a millisecond. The last digit is
 * random for each process.
 */
export class MessageIds implements MessageIdSource {
  readonly #clock: Clock;
  readonly #lastDigit: string;
  #micros = 0;

  constructor(clock: Clock, ids: IdSource) {
    this.#clock = clock;
    this.#lastDigit = String((ids.bytes(1)[0] ?? 0) % 10);
  }

  next(): string {
    this.#micros = this.#nextMicros();
    return String(this.#micros) + this.#lastDigit;
  }

  nextRun(count: number): string | undefined {
    const first = this.#nextMicros();
    const last = first + count - 1;
    if (!Number.isSafeInteger(first) || String(first).length !== String(last).length) return undefined;
    this.#micros = last;
    return String(first) + this.#lastDigit;
  }

  #nextMicros(): number {
    return Math.max(this.#micros + 1, this.#clock.now() * 1000);
  }
}
