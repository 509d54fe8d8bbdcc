import { BrokerError, kindForClient, type ErrorKind } from '../../core/errors.ts';
import { chosenError } from '../../core/ports/faults.ts';

/** Each AMQP error condition, with its HTTP status and the kind of error that the admin API and traces show. */
const CONDITIONS = {
  'amqp:not-found': [404, 'not-found'],
  'com.microsoft:message-not-found': [404, 'not-found'],
  'com.microsoft:message-lock-lost': [410, 'lease-lost'],
  'com.microsoft:session-lock-lost': [410, 'lease-lost'],
  'com.microsoft:session-cannot-be-locked': [410, 'precondition'],
  'com.microsoft:entity-disabled': [400, 'precondition'],
  'com.microsoft:entity-already-exists': [409, 'already-exists'],
  'amqp:link:message-size-exceeded': [403, 'limit'],
  'amqp:resource-limit-exceeded': [403, 'limit'],
  'amqp:unauthorized-access': [401, 'forbidden'],
  'amqp:not-allowed': [400, 'precondition'],
  'amqp:not-implemented': [501, 'invalid-argument'],
  'com.microsoft:argument-error': [400, 'invalid-argument'],
  'com.microsoft:argument-out-of-range': [400, 'invalid-argument'],
  'com.microsoft:timeout': [408, 'unavailable'],
  'com.microsoft:server-busy': [503, 'unavailable'],
  'amqp:internal-error': [500, 'internal'],
} as const satisfies Record<string, readonly [number, ErrorKind]>;

export type Condition = keyof typeof CONDITIONS;

/** The errors that an `error` fault can name. */
export const FAULT_ERRORS: Readonly<Record<string, Condition>> = Object.fromEntries(
  Object.keys(CONDITIONS).map((name) => [name, name as Condition]),
);

const CONDITION_OF_KIND: Readonly<Record<ErrorKind, Condition>> = {
  'not-found': 'amqp:not-found',
  'already-exists': 'com.microsoft:entity-already-exists',
  'invalid-argument': 'com.microsoft:argument-error',
  precondition: 'amqp:not-allowed',
  'lease-lost': 'com.microsoft:message-lock-lost',
  limit: 'amqp:resource-limit-exceeded',
  forbidden: 'amqp:unauthorized-access',
  unauthenticated: 'amqp:unauthorized-access',
  unavailable: 'com.microsoft:server-busy',
  draining: 'com.microsoft:server-busy',
  internal: 'amqp:internal-error',
};

/** A refusal with the condition that makes the SDKs raise the right exception. */
export class ServiceBusError extends BrokerError {
  readonly condition: Condition;
  readonly status: number;

  constructor(condition: Condition, message: string, options?: ErrorOptions) {
    super(CONDITIONS[condition][1], message, options);
    this.condition = condition;
    this.status = CONDITIONS[condition][0];
  }
}

/** Whatever was caught, in the protocol's terms. */
export function serviceBusErrorOf(caught: unknown): ServiceBusError {
  if (caught instanceof ServiceBusError) return caught;
  const error = BrokerError.from(caught);
  return new ServiceBusError(
    chosenError(error, FAULT_ERRORS) ?? CONDITION_OF_KIND[kindForClient(error)],
    error.message,
    { cause: caught },
  );
}

/** The JavaScript and Java SDKs recognize a missing entity only by this wording. */
export function entityNotFound(path: string): ServiceBusError {
  return new ServiceBusError(
    'amqp:not-found',
    `The messaging entity '${path.slice(0, 300)}' could not be found.`,
  );
}

export function badArgument(message: string): ServiceBusError {
  return new ServiceBusError('com.microsoft:argument-error', message);
}
