/** How much may be spent at once, and how much of that comes back each second. */
export interface Rate {
  readonly burst: number;
  readonly perSecond: number;
}

/** A token bucket. Spending may overdraw it, so that work can be paid for once its size is known. */
export class Allowance {
  readonly #rate: Rate;
  #left: number;
  #at = 0;

  constructor(rate: Rate) {
    this.#rate = rate;
    this.#left = rate.burst;
  }

  /** `now` is in milliseconds. */
  isOpen(now: number): boolean {
    const { burst, perSecond } = this.#rate;
    this.#left = Math.min(burst, this.#left + (Math.max(0, now - this.#at) * perSecond) / 1000);
    this.#at = now;
    return this.#left >= 1;
  }

  spend(amount: number): void {
    this.#left -= amount;
  }
}
