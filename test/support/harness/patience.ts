import { setTimeout as sleep } from 'node:timers/promises';

/** Longer than any election, start or message lease, also on a slow machine. */
const PATIENCE_MS = 90_000;
/** Polls become rarer, because some are costly. */
const POLL_STEP_MS = 10;
const POLL_MS_MAX = 250;
/** A longer gap between two polls means that the machine or this process stalled, so it does not count as waiting time. */
const POLL_GAP_MS_MAX = 1_000;

/** A timeout that counts only the time in which the broker could run. */
export class Patience {
  readonly #now: () => number;
  #left: number;
  #last: number;

  constructor(ms = PATIENCE_MS, now = () => performance.now()) {
    this.#now = now;
    this.#left = ms;
    this.#last = now();
  }

  /** Whether the timeout has expired. Poll it often. */
  get isOver(): boolean {
    const now = this.#now();
    this.#left -= Math.min(now - this.#last, POLL_GAP_MS_MAX);
    this.#last = now;
    return this.#left <= 0;
  }
}

export type Poll<T> = () => T | undefined | false | Promise<T | undefined | false>;

/** Polls patiently until there is a result. */
export async function until<T>(what: string, poll: Poll<T>): Promise<T> {
  const patience = new Patience();
  for (let polls = 1; !patience.isOver; polls++) {
    const found = await poll();
    if (found !== undefined && found !== false) return found;
    await sleep(Math.min(polls * POLL_STEP_MS, POLL_MS_MAX));
  }
  throw new Error(`Timed out waiting for ${what}`);
}
