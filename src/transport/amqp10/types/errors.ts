import type { Fields } from './value.ts';

/** The standard's error conditions (sections 2.8.15 to 2.8.18 and 4.5.8). */
export const CONDITIONS = {
  internalError: 'amqp:internal-error',
  notFound: 'amqp:not-found',
  unauthorizedAccess: 'amqp:unauthorized-access',
  decodeError: 'amqp:decode-error',
  resourceLimitExceeded: 'amqp:resource-limit-exceeded',
  notAllowed: 'amqp:not-allowed',
  invalidField: 'amqp:invalid-field',
  notImplemented: 'amqp:not-implemented',
  resourceLocked: 'amqp:resource-locked',
  preconditionFailed: 'amqp:precondition-failed',
  resourceDeleted: 'amqp:resource-deleted',
  illegalState: 'amqp:illegal-state',
  frameSizeTooSmall: 'amqp:frame-size-too-small',
  connectionForced: 'amqp:connection:forced',
  framingError: 'amqp:connection:framing-error',
  handleInUse: 'amqp:session:handle-in-use',
  unattachedHandle: 'amqp:session:unattached-handle',
  detachForced: 'amqp:link:detach-forced',
  transferLimitExceeded: 'amqp:link:transfer-limit-exceeded',
  messageSizeExceeded: 'amqp:link:message-size-exceeded',
  transactionUnknownId: 'amqp:transaction:unknown-id',
  transactionRollback: 'amqp:transaction:rollback',
  transactionTimeout: 'amqp:transaction:timeout',
} as const;

/** An error as it travels in a detach, an end, a close or a rejection. */
export interface ErrorInfo {
  readonly condition: string;
  readonly description?: string | undefined;
  readonly info?: Fields | undefined;
}

/** An error that is meant for the client. Any other exception is logged, and the client is told only of an internal error. */
export class AmqpError extends Error implements ErrorInfo {
  override readonly name = 'AmqpError';
  readonly condition: string;
  readonly description: string;
  readonly info: Fields | undefined;

  constructor(condition: string, description: string, info?: Fields) {
    super(description);
    this.condition = condition;
    this.description = description;
    this.info = info;
  }
}

export function decodeError(description: string): AmqpError {
  return new AmqpError(CONDITIONS.decodeError, description);
}
