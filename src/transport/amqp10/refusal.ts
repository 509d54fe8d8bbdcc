import { BrokerError, isOutage } from '../../core/errors.ts';
import { AmqpError, CONDITIONS } from './types/errors.ts';

/** What the client is told of an error that a dialect has thrown. Undefined for an internal error. */
export function refusalOf(thrown: unknown): AmqpError | undefined {
  if (thrown instanceof AmqpError) return thrown;
  return isOutage(thrown)
    ? new AmqpError(CONDITIONS.connectionForced, BrokerError.from(thrown).message)
    : undefined;
}
