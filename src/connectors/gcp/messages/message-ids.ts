import type { Clock } from '../../../base/clock.js';
import type { IdSource } from '../../../base/ids.js';

export interface MessageIdSource {
  /** Gets ready for what may come, without anybody waiting. */
  prepare?(): void;
  /** Undefined, mostly: `next` has that many. Else resolves when it has. */
  ready?(count: number): Promise<void> | undefined;
  next(): string;
}

/**
 * Mints message ids: 17 digits as Google's, strictly rising. Sixteen of them are the microseconds of the clock (pushed on
 * when more than a thousand a millisecond are minted), the last is drawn once per process.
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
    this.#micros = Math.max(this.#micros + 1, this.#clock.now() * 1000);
    return String(this.#micros) + this.#lastDigit;
  }
}
