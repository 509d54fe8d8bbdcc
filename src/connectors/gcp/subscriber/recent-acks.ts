import { LinkedMap } from '../../../base/linked-map.js';

/** How long a repeated acknowledgement succeeds. Clients retry for this long. */
const REPEAT_MS = 10 * 60 * 1000;
const IDS_MAX = 100_000;

/**
 * Remembers recently acknowledged ids of an exactly-once subscription. A client repeats an
 * acknowledgement when the response was lost or told it to retry, and the repetition must succeed
 * too.
 */
export class RecentAcks {
  /** The expiry time of each id, oldest first. */
  readonly #until = new LinkedMap<string, number>();

  add(ackId: string, now: number): void {
    this.#until.set(ackId, now + REPEAT_MS);
    for (const [id, until] of this.#until) {
      if (until > now && this.#until.size <= IDS_MAX) return;
      this.#until.delete(id);
    }
  }

  has(ackId: string, now: number): boolean {
    return (this.#until.get(ackId) ?? 0) > now;
  }
}
