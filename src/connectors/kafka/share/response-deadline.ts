import { realTime, type Clock } from '../../../base/clock.ts';
import { BrokerError, OUTCOME_UNKNOWN } from '../../../core/errors.ts';
import type { Call } from '../session/handler.ts';

/** How long franz-go waits for a response, beyond a fetch's `maxWaitMs`. Other clients wait for as long as a call waits for a leader. */
const FRANZ_GO_WAITS_MS = { ShareFetch: 5_000, ShareAcknowledge: 10_000 } as const;
/** Its name in ApiVersions, which is followed by its version. */
const FRANZ_GO = 'kgo ';
/** Left for the response to reach the client. */
const MARGIN_MS = 1_500;

/**
 * The time by which a request must be answered, even if a partition has no leader. A client that gives up on a response starts a new session,
 * and drops the acknowledgements of all records that it holds, in every partition. Those records would be delivered again.
 */
export class ResponseDeadline {
  readonly #clock: Clock;
  /** Infinity for a client that waits. */
  readonly #at: number;

  constructor({ connection, shared }: Call, request: keyof typeof FRANZ_GO_WAITS_MS, maxWaitMs: number) {
    const givesUp = shared.partitioned !== undefined && connection.library?.startsWith(FRANZ_GO) === true;
    const waitMs = Math.max(maxWaitMs, 0) + FRANZ_GO_WAITS_MS[request] - MARGIN_MS;
    this.#clock = realTime(connection.context.clock);
    this.#at = givesUp ? this.#clock.now() + waitMs : Infinity;
  }

  get hasPassed(): boolean {
    return this.#at !== Infinity && this.#clock.now() >= this.#at;
  }

  /** Rejects with `unavailable` at the deadline. The call goes on, and can still take effect. */
  limit<T>(call: Promise<T>): Promise<T> {
    if (this.#at === Infinity) return call;
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(this.#at - this.#clock.now(), () =>
        reject(new BrokerError('unavailable', 'The partition is waiting for its leader', OUTCOME_UNKNOWN)),
      );
      void call.then(resolve, reject).then(() => timer.cancel());
    });
  }
}
