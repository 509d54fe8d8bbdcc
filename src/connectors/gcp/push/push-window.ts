import { PUSH_LIMITS } from './limits.ts';

/**
 * The limit on one subscription's concurrent requests. It starts small, grows with every success and halves with every
 * failure. Failures also cause a pause, which doubles until a request succeeds. The caller passes in the time.
 */
export class PushWindow {
  #size: number = PUSH_LIMITS.windowStart;
  #inFlight = 0;
  #failures = 0;
  /** Counts pauses. A request that started before the latest pause causes no further pause when it fails. */
  #pauseCount = 0;
  #pausedUntil = 0;

  get inFlight(): number {
    return this.#inFlight;
  }

  /** Unix ms. */
  get pausedUntil(): number {
    return this.#pausedUntil;
  }

  /** Failures since the last success, each pause counted once. */
  get failures(): number {
    return this.#failures;
  }

  /** How many more requests may begin now. */
  room(now: number): number {
    return now < this.#pausedUntil ? 0 : Math.max(Math.floor(this.#size) - this.#inFlight, 0);
  }

  /** Records the start of a request. Pass the result to `failed` if the request fails. */
  begin(): number {
    this.#inFlight++;
    return this.#pauseCount;
  }

  succeeded(): void {
    this.#inFlight--;
    this.#failures = 0;
    this.#size = Math.min(this.#size + 1, PUSH_LIMITS.windowMax);
  }

  /** Records a failed request. Returns true if it starts a pause. */
  failed(pauseCount: number, now: number): boolean {
    this.#inFlight--;
    this.#size = Math.max(this.#size / 2, 1);
    if (pauseCount !== this.#pauseCount) return false;
    const { backoffMinMs, backoffMaxMs } = PUSH_LIMITS;
    this.#pausedUntil = now + Math.min(backoffMinMs * 2 ** this.#failures, backoffMaxMs);
    this.#failures++;
    this.#pauseCount++;
    return true;
  }

  /** Records a request that ended without a result from the endpoint. */
  abandoned(): void {
    this.#inFlight--;
  }
}
