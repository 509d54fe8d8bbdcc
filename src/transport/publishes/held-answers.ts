import { realTime, type Timer } from '../../base/clock.ts';
import type { DeliverySources } from './delivery-sources.ts';

/** A client that settles none of its earlier messages for this long is taken to wait for the answer. */
export const ANSWER_HOLD_MS = 250;
/** A further answer is sent at once, and the messages that its client holds are kept. */
export const HELD_ANSWERS_MAX = 10_000;

interface Held {
  /** The number of the refused publish. */
  readonly number: number;
  readonly release: (mustKeep: boolean) => void;
}

/**
 * Finds out whether a client waits for the answer to a copy that can never be stored, by holding that answer back. A client that waits still has the original,
 * and must be able to acknowledge it afterwards. One that settles all its earlier messages meanwhile has acknowledged
 * the original without knowing of the refusal, so the broker must keep them.
 */
export class HeldAnswers {
  readonly #sources: DeliverySources;
  #held: Held[] = [];
  #timer: Timer | undefined;

  constructor(sources: DeliverySources) {
    this.#sources = sources;
  }

  /** Calls `release` when the answer may be sent, which is at once if the client has nothing to settle. */
  hold(number: number, release: Held['release']): void {
    if (this.#held.length >= HELD_ANSWERS_MAX) {
      release(true);
      return;
    }
    this.#held.push({ number, release });
    if (this.#timer === undefined) this.#check(undefined);
  }

  /** For a connection that is about to close. Its client has not had the answers. */
  releaseAll(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#release(() => true, true);
  }

  /** `before` has the last publish that was held at the previous check, and the number of deliveries that were unsettled before it. */
  #check(before: { readonly last: number; readonly unsettled: number } | undefined): void {
    const unsettled = this.#sources.unsettled();
    const countBefore = (number: number): number => unsettled.filter((one) => one < number).length;
    const oldest = unsettled.reduce((a, b) => Math.min(a, b), Infinity);
    this.#release(({ number }) => number <= oldest, true);
    if (before !== undefined && countBefore(before.last) >= before.unsettled)
      this.#release(({ number }) => number <= before.last, false);
    const { clock } = this.#sources;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (clock === undefined || this.#held.length === 0) return;
    // Later refusals must not prolong the wait of the earlier ones.
    const isContinued = before !== undefined && this.#held.some(({ number }) => number <= before.last);
    const last = isContinued ? before.last : this.#held.reduce((a, { number }) => Math.max(a, number), 0);
    const next = { last, unsettled: countBefore(last) };
    // If the broker itself has paused, it first reads what has arrived meanwhile.
    this.#timer = realTime(clock).after(ANSWER_HOLD_MS, () => setImmediate(() => this.#check(next)));
  }

  #release(isDue: (held: Held) => boolean, mustKeep: boolean): void {
    const due = this.#held.filter(isDue);
    this.#held = this.#held.filter((held) => !isDue(held));
    for (const { release } of due) release(mustKeep);
  }
}
