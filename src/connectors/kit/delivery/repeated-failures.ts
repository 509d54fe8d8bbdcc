import { realTime, type Clock } from '../../../base/clock.ts';

/** A reason that has not occurred for this long is logged again. */
const FORGOTTEN_AFTER_MS = 60_000;
/** The most reasons that one worker remembers. Further ones are not logged. */
const REASONS_MAX = 16;

/** Lets a worker that retries log each reason once, and not at every attempt. */
export class RepeatedFailures {
  readonly #clock: Clock;
  /** Unix ms of each reason's last occurrence. */
  #seenAt: Map<string, number> | undefined;

  constructor(clock: Clock) {
    this.#clock = realTime(clock);
  }

  /** Notes a failure, and returns whether to log it. */
  isNew(reason: string): boolean {
    const now = this.#clock.now();
    const seenAt = (this.#seenAt ??= new Map<string, number>());
    for (const [known, at] of seenAt) if (now - at >= FORGOTTEN_AFTER_MS) seenAt.delete(known);
    const isKnown = seenAt.has(reason);
    if (!isKnown && seenAt.size >= REASONS_MAX) return false;
    seenAt.set(reason, now);
    return !isKnown;
  }
}
