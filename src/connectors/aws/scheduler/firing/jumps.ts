import type { Clock } from '../../../../base/clock.ts';
import type { Log } from '../../../../base/log.ts';
import { DEFAULT_RETENTION_MS } from '../../targets/late-sends.ts';

/** The occurrences that one jump fires singly. After them, each schedule fires once more, with its last time in the jump. */
export const JUMP_OCCURRENCES_MAX = 10_000;
/**
 * Without strict mode, a jump that outlasts SQS's retention fires its earlier occurrences this long before its end. At their own times,
 * their messages would be deleted before the test could receive them. A day is enough for any retry policy to end.
 */
const JUMP_LEAD_MS = 24 * 60 * 60 * 1000;

/** Follows the jumps of the test clock, which fire every occurrence, unlike downtime. */
export class Jumps {
  readonly #clock: Clock;
  readonly #log: Log;
  /** The end of the latest jump. It is kept afterwards, because the jump does not wait for slow targets for ever. */
  #end = -Infinity;
  #occurrencesLeft = 0;
  readonly #mayDefer: boolean;
  /** The latest jump has an occurrence whose message would not survive it. */
  #isDeferring = false;

  constructor(clock: Clock, log: Log, mayDefer: boolean) {
    this.#mayDefer = mayDefer;
    this.#clock = clock;
    this.#log = log;
    clock.onRewind?.(() => (this.#end = -Infinity));
  }

  /** When to fire the earliest occurrence, which is due at `time`. */
  firingAt(time: number): number {
    this.#notice();
    if (this.#clock.jumpEnd === undefined) return time;
    if (this.#occurrencesLeft === 0) return Math.max(time, this.#end);
    this.#isDeferring ||= this.#mayDefer && time <= this.#end - DEFAULT_RETENTION_MS;
    return this.#isDeferring ? Math.max(time, this.#end - JUMP_LEAD_MS) : time;
  }

  covers(time: number): boolean {
    this.#notice();
    return time <= this.#end;
  }

  /** Counts an occurrence that a jump covers. False: the jump has reached its limit. */
  admit(): boolean {
    if (this.#occurrencesLeft === 0) return false;
    if (--this.#occurrencesLeft === 0)
      this.#log.warn(
        `A jump of the clock has fired ${JUMP_OCCURRENCES_MAX} scheduled times, which is its limit. Each schedule now fires only its last time in the jump. Move the clock in smaller steps`,
      );
    return true;
  }

  #notice(): void {
    const { jumpEnd } = this.#clock;
    if (jumpEnd === undefined || jumpEnd === this.#end) return;
    this.#end = jumpEnd;
    this.#isDeferring = false;
    this.#occurrencesLeft = JUMP_OCCURRENCES_MAX;
  }
}
