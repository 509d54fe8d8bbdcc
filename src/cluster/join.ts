import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import { BrokerError } from '../core/errors.ts';
import { pause } from './held-calls.ts';

const RETRY_MS = 500;
/** The pause doubles up to this while a starting node waits for NATS. */
const RETRY_MS_MAX = 4_000;
/**
 * The attempts take one minute in all. NATS servers whose leader was cut off and has returned may need most of that for
 * their election.
 */
const ATTEMPTS_MAX = 120;

/** No NATS server answered. The address may be wrong, or the servers may not have started yet. */
export class NatsUnreachable extends BrokerError {
  constructor(message: string, options: ErrorOptions) {
    super('precondition', message, options);
  }
}

/** NATS lacks data that the cluster had. A restore may be under way. */
export class DataMissing extends BrokerError {
  constructor(message: string) {
    super('precondition', message);
  }
}

export interface JoinOptions {
  /** Retry without limit, whatever the error. */
  readonly isPatient: boolean;
  /** Retry without limit, with back-off, unless the error is one that waiting cannot cure. */
  readonly waitsForNats?: boolean;
  readonly isCancelled: () => boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Calls `join` until it succeeds. By default, a wrong configuration (`precondition`) or an unreachable NATS is reported at once, and any
 * other error after a minute.
 */
export async function joinWithRetries<T>(
  join: (isRetry: boolean) => Promise<T>,
  options: JoinOptions,
): Promise<T> {
  const { isPatient, waitsForNats = false, isCancelled, clock, log } = options;
  for (let attempt = 1; ; attempt++) {
    try {
      return await join(attempt > 1);
    } catch (error) {
      if (isFinal(error, attempt, options) || isCancelled()) throw error;
      // Back off only at the first start. A node that has served before must return as quickly as it can.
      const backsOff = waitsForNats && !isPatient;
      const retryInMs = backsOff ? Math.min(RETRY_MS * 2 ** (attempt - 1), RETRY_MS_MAX) : RETRY_MS;
      log.warn('Failed to join the cluster; retrying', { error: String(error), attempt, retryInMs });
      await pause(clock, retryInMs);
      if (isCancelled()) throw error;
    }
  }
}

function isFinal(error: unknown, attempt: number, { isPatient, waitsForNats }: JoinOptions): boolean {
  if (isPatient) return false;
  const isRefused = error instanceof BrokerError && error.kind === 'precondition';
  return waitsForNats === true
    ? isRefused && !(error instanceof NatsUnreachable || error instanceof DataMissing)
    : isRefused || attempt >= ATTEMPTS_MAX;
}
