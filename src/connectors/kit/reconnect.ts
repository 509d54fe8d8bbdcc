import { BrokerError, isOutage } from '../../core/errors.ts';
import { InjectedFault } from '../../core/ports/faults.ts';

/** Whether the error is an outage that a new connection gets past. A resource alarm and an injected error keep their own answers. */
export function needsReconnect(caught: unknown): boolean {
  return (
    isOutage(caught) &&
    !(caught instanceof InjectedFault) &&
    BrokerError.from(caught).errorCode !== 'not-admitted'
  );
}

/** Whether the cause of an error is the broker's state or a test's fault, so that a client which it disconnects is not to blame. */
export function isBrokersDoing(caught: unknown): boolean {
  if (!(caught instanceof BrokerError)) return false;
  return caught instanceof InjectedFault || ['unavailable', 'draining', 'lease-lost'].includes(caught.kind);
}
