import type { Link } from '../../../transport/amqp10/dialect.ts';
import { AmqpError, CONDITIONS } from '../../../transport/amqp10/types/errors.ts';
import { needsReconnect } from '../../kit/reconnect.ts';
import { isTransient, replyErrorOf } from '../errors.ts';
import type { TranslatedConnection } from '../translated/connection.ts';
import type { ReplyCode, ReplyError } from '../wire/reply.ts';

const CONDITION_OF_CODE: Readonly<Partial<Record<ReplyCode, string>>> = {
  402: CONDITIONS.notAllowed,
  403: CONDITIONS.unauthorizedAccess,
  404: CONDITIONS.notFound,
  405: CONDITIONS.resourceLocked,
  406: CONDITIONS.preconditionFailed,
  502: CONDITIONS.decodeError,
  503: CONDITIONS.notAllowed,
  506: CONDITIONS.resourceLimitExceeded,
  530: CONDITIONS.notAllowed,
  540: CONDITIONS.notImplemented,
};

/** RabbitMQ's Python client hangs on `connection:forced`, and needs RabbitMQ's condition. rhea and Proton reconnect only after the standard one. */
export function forcedClose(reason: string, mayBeRabbitMqPython: boolean): AmqpError {
  const condition = mayBeRabbitMqPython ? CONDITIONS.internalError : CONDITIONS.connectionForced;
  return new AmqpError(condition, `Connection forced: ${reason}`);
}

export function amqpErrorOf({ code, message, cause }: ReplyError, mayBeRabbitMqPython = false): AmqpError {
  if (code === 320 || (code === 506 && needsReconnect(cause)))
    return forcedClose(message, mayBeRabbitMqPython);
  return new AmqpError(CONDITION_OF_CODE[code] ?? CONDITIONS.internalError, message);
}

/** Ends the link. A broker that cannot serve now ends the connection. */
export function endLink(connection: TranslatedConnection, link: Link, caught: unknown): void {
  if (caught instanceof AmqpError) {
    link.detach(caught);
    return;
  }
  const error = replyErrorOf(caught);
  if (error.code === 541 && error !== caught) connection.onFailure(caught);
  if (link.isEnded) return;
  if (isTransient(error)) connection.closeConnection(error);
  else link.detach(amqpErrorOf(error));
}

export function notFound(kind: 'queue' | 'exchange', name: string, vhost: string): AmqpError {
  return new AmqpError(CONDITIONS.notFound, `no ${kind} '${name}' in vhost '${vhost}'`);
}
