import { randomBytes } from 'node:crypto';
import { NumberMap } from '../../base/number-map.ts';
import type { CallNumber } from '../../core/call-types.ts';

/** The size of the random id of this numbering. It is short, because the journal entry of every numbered call stores it. */
const SESSION_BYTES = 9;

/** Numbers this node's calls to one partition. */
export class CallNumbers {
  readonly #session = randomBytes(SESSION_BYTES).toString('base64url');
  readonly #open = new NumberMap<true>();
  #next = 1;
  #floor = 1;

  begin(): CallNumber {
    this.#open.set(this.#next, true);
    return { session: this.#session, number: this.#next++, floor: this.#floor };
  }

  /**
   * Returns the number for a repeated call, with the current floor, so that the call does not wait for an earlier call that
   * was abandoned meanwhile.
   */
  again(call: CallNumber): CallNumber {
    return { ...call, floor: this.#floor };
  }

  /** Records that the call will not be repeated, and raises the floor to the oldest call that is still open. */
  end({ number }: CallNumber): void {
    this.#open.delete(number);
    while (this.#floor < this.#next && !this.#open.has(this.#floor)) this.#floor++;
  }
}
