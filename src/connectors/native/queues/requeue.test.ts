import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.js';
import { silentLog } from '../../../base/log.js';
import { BrokerError, type ErrorKind } from '../../../core/errors.js';
import { NATIVE_LIMITS } from '../limits.js';
import type { NativeService } from '../service.js';
import { Sessions } from '../sessions.js';
import { requeueUnsettled } from './requeue.js';

/** The number of calls to a broker that fails `failures` times. */
async function attempts(isPartitioned: boolean, kind: ErrorKind, failures: number): Promise<number> {
  const clock = new ManualClock();
  const sessions = new Sessions();
  let asked = 0;
  const settle = async (): Promise<void> => {
    if (++asked <= failures) throw new BrokerError(kind, 'no');
  };
  requeueUnsettled(
    {
      ownBroker: { settle },
      placement: { isPartitioned },
      clock,
      sessions,
      log: silentLog,
    } as unknown as NativeService,
    [],
  );
  for (let left = 2 * NATIVE_LIMITS.requeueAttemptsMax; left > 0; left--) {
    await new Promise(setImmediate);
    clock.advance(NATIVE_LIMITS.requeueRetryMs);
  }
  await sessions.idle();
  return asked;
}

describe('the messages of a closed stream', () => {
  it('are requeued with a limited number of retries while their leader is unreachable', async () => {
    expect(await attempts(true, 'unavailable', 2)).toBe(3);
    expect(await attempts(true, 'unavailable', Infinity)).toBe(NATIVE_LIMITS.requeueAttemptsMax);
  });

  it('are not retried on a single node, or after a permanent error', async () => {
    expect(await attempts(false, 'unavailable', 2)).toBe(1);
    expect(await attempts(true, 'draining', 2)).toBe(1);
  });
});
