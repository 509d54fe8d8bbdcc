import { BrokerError, isOutage } from '../../core/errors.js';
import { InjectedFault } from '../../core/ports/faults.js';

/** Whether the error is an outage that a new connection gets past. A resource alarm and an injected error keep their own answers. */
export function needsReconnect(caught: unknown): boolean {
  return (
    isOutage(caught) &&
    !(caught instanceof InjectedFault) &&
    BrokerError.from(caught).errorCode !== 'not-admitted'
  );
}
