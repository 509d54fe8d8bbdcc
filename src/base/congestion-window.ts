/** A response that takes longer than this is taken as a sign of queueing on the link. */
const CONGESTED_MS = 300;

/**
 * Limits how much is in flight on a link of unknown speed, so that other traffic on it is not delayed much. It uses
 * slow start and multiplicative decrease (RFC 5681), triggered by delay instead of loss.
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

  /**
   * Records that `amount` was answered or timed out. `inFlight` includes it. The window grows only while more than half
   * of it is in use, because an idle window says nothing about the link's capacity.
   */
  answered(tookMs: number, inFlight: number, amount = 1): void {
    if (tookMs > CONGESTED_MS) this.#size = Math.max(this.#min, Math.ceil(this.#size / 2));
    else if (inFlight * 2 > this.#size) this.#size = Math.min(this.#size + amount, this.#max);
  }
}
