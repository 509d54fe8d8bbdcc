import { realTime } from '../../../base/clock.js';
import { BrokerError } from '../../../core/errors.js';
import type { LeaseToken } from '../../../core/queue-types.js';
import { nativeText } from '../errors.js';
import { NATIVE_LIMITS } from '../limits.js';
import type { NativeService } from '../service.js';

/** Requeues a stream's unsettled messages in the background. Their deliveries count. */
export function requeueUnsettled(service: NativeService, deliveries: readonly LeaseToken[]): void {
  service.sessions.supervise(requeueWithRetries(service, deliveries));
}

/**
 * A partition requeues these messages itself when its leader changes, but not when the leader is
 * only unreachable. The message leases of transactions never expire, so this retries. Tokens that
 * are stale by then are ignored.
 */
async function requeueWithRetries(service: NativeService, tokens: readonly LeaseToken[]): Promise<void> {
  const { ownBroker, placement, clock, log, sessions } = service;
  for (let attempt = 1; ; attempt++) {
    try {
      await ownBroker.settle({ tokens, settlement: { kind: 'nack', to: 'tail' } });
      return;
    } catch (caught) {
      const isAway = placement.isPartitioned && BrokerError.from(caught).kind === 'unavailable';
      if (!isAway || sessions.draining || attempt >= NATIVE_LIMITS.requeueAttemptsMax) {
        const error = nativeText(caught);
        log.warn('Failed to requeue the messages of a closed stream', { messages: tokens.length, error });
        return;
      }
    }
    await new Promise<void>((resolve) => realTime(clock).after(NATIVE_LIMITS.requeueRetryMs, resolve));
  }
}
