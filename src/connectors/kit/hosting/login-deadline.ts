import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import { peerTimeout } from '../../../base/peer-timeout.ts';

export const LOGIN_MS_MAX = 10_000;

/** Closes a connection that takes too long to log in. A session starts it if its protocol needs a login even without authentication. */
export class LoginDeadline {
  readonly #clock: Clock;
  readonly #close: () => void;
  #timer: Timer | undefined;

  constructor(clock: Clock, close: () => void) {
    this.#clock = realTime(clock);
    this.#close = close;
  }

  /** A deadline that is running is never extended. */
  start(ms = LOGIN_MS_MAX): void {
    this.#timer ??= peerTimeout(this.#clock, ms, this.#close);
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
