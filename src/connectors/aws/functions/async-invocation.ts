import type { StrictMode } from '../../../core/strict/strict-mode.ts';
import { FUNCTION_POINTS } from './strict-points.ts';

/* AWS's services only hand an event to Lambda, and never learn that its function has failed. Lambda has its own retries. */

/** The wait after each failed run but the last. */
export const ASYNC_RETRY_DELAYS_MS: readonly number[] = [60_000, 120_000];
export const ASYNC_RUNS_MAX = ASYNC_RETRY_DELAYS_MS.length + 1;
export const ASYNC_DROP_REASON = `the function has failed ${ASYNC_RUNS_MAX} times, after which Lambda discards an event without telling its sender`;

/** Call it when a function has failed. True: Lambda's retries apply, and not the sender's policy and dead-letter queue. */
export function usesLambdaRetries(strict: StrictMode, name: string): boolean {
  const problem =
    `The function '${name}' has failed. AWS would run it ${ASYNC_RUNS_MAX} times in all, and would not use the retry policy or ` +
    'the dead-letter queue of its target or subscription.';
  return strict.applies(FUNCTION_POINTS['function-error'], `function ${name}`, problem);
}
