import { AccessDenied } from '../../../core/access/resource.ts';
import { BrokerError } from '../../../core/errors.ts';
import { AmqpError } from '../../../transport/amqp10/types/errors.ts';
import { entityNotFound, ServiceBusError, serviceBusErrorOf } from '../errors.ts';

/** Like `serviceBusErrorOf`, but in words for the client, where the core's are about channels or meant for the log. */
export function clientErrorOf(caught: unknown, path = ''): ServiceBusError {
  if (caught instanceof ServiceBusError) return caught;
  if (caught instanceof AmqpError) return new ServiceBusError('com.microsoft:argument-error', caught.message);
  if (caught instanceof AccessDenied)
    return new ServiceBusError(
      'amqp:unauthorized-access',
      `Unauthorized access. This operation is denied by the broker's access rules${path === '' ? '' : ` on '${path}'`}.`,
      { cause: caught },
    );
  return path !== '' && isKind(caught, 'not-found') ? entityNotFound(path) : serviceBusErrorOf(caught);
}

export function isKind(caught: unknown, kind: BrokerError['kind']): boolean {
  return caught instanceof BrokerError && caught.kind === kind;
}

export function notAllowed(message: string): ServiceBusError {
  return new ServiceBusError('amqp:not-allowed', message);
}
