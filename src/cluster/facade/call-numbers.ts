import { randomBytes } from 'node:crypto';
import { NumberMap } from '../../base/number-map.js';
import type { CallNumber } from '../../core/call-types.js';

/** Short, because every journal entry of a numbered call has it. */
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

  /** For a repeated call, which must not wait for one that has been given up meanwhile. */
  again(call: CallNumber): CallNumber {
    return { ...call, floor: this.#floor };
  }

  /** The call will not be repeated. */
  end({ number }: CallNumber): void {
    this.#open.delete(number);
    while (this.#floor < this.#next && !this.#open.has(this.#floor)) this.#floor++;
  }
}
