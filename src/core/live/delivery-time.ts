import { Slice } from '../../base/slices.ts';

/** One publish, or one subscriber's backlog, asks for time only after this many bytes, so that ordinary traffic never waits. */
const UNSLICED_BYTES = 512 * 1024;
/** What a delivery costs besides its body. */
const DELIVERY_BYTES = 128;

interface Resumable {
  resume(): void;
}

/** Spreads the deliveries of large messages, or to many subscribers, over turns of the event loop (ADR-0065). */
export class DeliveryTime {
  readonly #slice = new Slice();
  readonly #waiting = new Set<Resumable>();
  #bytes = 0;
  #isResuming = false;

  /** Call this before the deliveries of one publish or one backlog. */
  begin(): void {
    this.#bytes = 0;
  }

  /** Whether there is time for this delivery in the current turn. If not, the subscriber is resumed in a later turn. */
  hasTimeFor(bodyBytes: number, subscriber: Resumable): boolean {
    const isSmall = this.#bytes < UNSLICED_BYTES;
    this.#bytes += bodyBytes + DELIVERY_BYTES;
    if (isSmall || !this.#slice.isSpent()) return true;
    if (!this.#isResuming) void this.#resumeInTurn();
    this.#waiting.add(subscriber);
    return false;
  }

  async #resumeInTurn(): Promise<void> {
    this.#isResuming = true;
    await this.#slice.next();
    for (const subscriber of this.#waiting) {
      this.#waiting.delete(subscriber);
      this.begin();
      subscriber.resume();
      if (this.#slice.isSpent()) await this.#slice.next();
    }
    this.#isResuming = false;
  }
}
