import type { Clock } from '../base/clock.js';
import type { Log } from '../base/log.js';
import { BrokerError } from '../core/errors.js';
import { pause } from './held-calls.js';

const RETRY_MS = 500;
/** One minute. NATS servers whose leader was cut off and has returned may need most of that for their election. */
const ATTEMPTS_MAX = 120;

export interface JoinOptions {
  /** Retry without limit, whatever the error. */
  readonly isPatient: boolean;
  readonly isCancelled: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** Calls `join` until it succeeds. A wrong configuration (`precondition`) is reported at once, and any other error after a minute. */
export async function joinWithRetries<T>(
  join: (isRetry: boolean) => Promise<T>,
  { isPatient, isCancelled, clock, log }: JoinOptions,
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await join(attempt > 1);
    } catch (error) {
      const isFinal =
        (error instanceof BrokerError && error.kind === 'precondition') || attempt >= ATTEMPTS_MAX;
      if ((isFinal && !isPatient) || isCancelled()) throw error;
      log.warn('Failed to join the cluster; retrying', { error: String(error) });
      await pause(clock, RETRY_MS);
    }
  }
}
