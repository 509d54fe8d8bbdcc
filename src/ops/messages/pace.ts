// The rate limit of a redrive or a move. Clients repeat a request for each step, so a step is small and is answered when its time has passed.
import { realTime, type Clock } from '../../base/clock.ts';
import { pause } from '../../connectors/kit/delivery/pause.ts';

/** Consumers get the messages in this many bursts a second, or singly at a lower rate. */
const STEPS_PER_SECOND = 4;

export const RATE_MAX = 1_000_000;

/** Spreads the messages of one request over time. */
export class Pace {
  readonly #clock: Clock;
  readonly #perSecond: number;
  #dueAt: number;

  /** Without a rate, nothing waits. */
  constructor(clock: Clock, perSecond: number | undefined) {
    this.#clock = realTime(clock);
    this.#perSecond = perSecond ?? Infinity;
    this.#dueAt = this.#clock.now();
  }

  /** How many of `wanted` messages one step may take. */
  stepOf(wanted: number): number {
    return Math.min(wanted, Math.ceil(this.#perSecond / STEPS_PER_SECOND));
  }

  /** Resolves when the rate allows the next step after one that has moved this many messages. */
  async after(moved: number): Promise<void> {
    const now = this.#clock.now();
    this.#dueAt += (1000 * moved) / this.#perSecond;
    if (this.#dueAt > now) await pause(this.#clock, Math.ceil(this.#dueAt - now));
    else this.#dueAt = now;
  }
}
