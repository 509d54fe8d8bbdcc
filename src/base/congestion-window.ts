/** An answer that takes longer has waited behind others. */
const CONGESTED_MS = 300;

/**
 * How much may be under way on a link of unknown speed, so that whatever else shares it waits little: slow start and multiplicative
 * decrease (RFC 5681), by delay instead of loss.
 */
export class CongestionWindow {
  readonly #min: number;
  readonly #max: number;
  #size: number;

  /** In the caller's unit: bytes, or requests. */
  constructor(min: number, max: number) {
    this.#min = this.#size = min;
    this.#max = max;
  }

  get size(): number {
    return this.#size;
  }

  /** `amount` was answered, or given up. `underWay` includes it; a window that is hardly used says nothing of a larger one. */
  answered(tookMs: number, underWay: number, amount = 1): void {
    if (tookMs > CONGESTED_MS) this.#size = Math.max(this.#min, Math.ceil(this.#size / 2));
    else if (underWay * 2 > this.#size) this.#size = Math.min(this.#size + amount, this.#max);
  }
}
