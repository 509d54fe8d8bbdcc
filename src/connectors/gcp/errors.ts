import { sharedError } from '../../base/shared-error.ts';
import { AccessDenied } from '../../core/access/resource.ts';
import { BrokerError, type ErrorKind } from '../../core/errors.ts';
import { grpcStatus, type GrpcErrorTable } from '../../transport/grpc/service-calls.ts';
import { status, type GrpcStatus, type StatusCode } from '../../transport/grpc/status-codes.ts';
import { nameOfKey } from '../kit/access/namespaces.ts';

/** Every kind of error as its gRPC status code (google.rpc.Code). */
export const GCP_STATUS: GrpcErrorTable = {
  'not-found': status.NOT_FOUND,
  'already-exists': status.ALREADY_EXISTS,
  'invalid-argument': status.INVALID_ARGUMENT,
  precondition: status.FAILED_PRECONDITION,
  'lease-lost': status.FAILED_PRECONDITION,
  limit: status.RESOURCE_EXHAUSTED,
  forbidden: status.PERMISSION_DENIED,
  unauthenticated: status.UNAUTHENTICATED,
  unavailable: status.UNAVAILABLE,
  draining: status.UNAVAILABLE,
  internal: status.INTERNAL,
};

/** A gRPC status that has no matching kind of broker error. */
export class StatusError extends Error {
  readonly status: GrpcStatus;

  constructor(code: StatusCode, details: string, trailers?: GrpcStatus['trailers']) {
    super(details);
    this.name = 'StatusError';
    this.status = { code, details, ...(trailers === undefined ? {} : { trailers }) };
  }
}

const NOT_AUTHENTICATED: GrpcStatus = {
  code: status.UNAUTHENTICATED,
  details:
    'Request had invalid authentication credentials. Expected OAuth 2 access token, login cookie or other valid authentication credential.',
};
const NOT_AUTHORIZED: GrpcStatus = {
  code: status.PERMISSION_DENIED,
  details: 'User not authorized to perform this action.',
};

export function statusOf(caught: unknown): GrpcStatus {
  if (caught instanceof AccessDenied) return NOT_AUTHORIZED;
  if (caught instanceof BrokerError && caught.kind === 'unauthenticated') return NOT_AUTHENTICATED;
  return caught instanceof StatusError ? caught.status : grpcStatus(caught, GCP_STATUS);
}

export function brokerErrorOf(caught: unknown): BrokerError {
  if (!(caught instanceof StatusError)) return BrokerError.from(caught);
  const kinds = Object.keys(GCP_STATUS) as ErrorKind[];
  const kind = kinds.find((one) => GCP_STATUS[one] === caught.status.code) ?? 'internal';
  return new BrokerError(kind, caught.message, { cause: caught });
}

/**
 * The status of every stream that the server closes on purpose. Clients match either Google's
 * phrase or the specification's to tell it from a failure, and then open a new stream.
 */
export const STREAM_CLOSED = sharedError(
  new StatusError(
    status.UNAVAILABLE,
    'The StreamingPull stream closed for an expected reason and should be recreated: the stream has been closed.',
  ),
);

/** Ends the streams of a subscription whose partition has another leader now. */
export const SUBSCRIPTION_MOVED = sharedError(
  new BrokerError('unavailable', STREAM_CLOSED.message, { errorCode: 'leader-gone' }),
);

/** Its text is Google's, which does not say what kind of resource is missing. */
export class ResourceNotFound extends BrokerError {}

// Uses Google's exact text, because some clients match it.

export function resourceNotFound(id: string): BrokerError {
  return new ResourceNotFound('not-found', `Resource not found (resource=${nameOfKey(id)}).`);
}

export function resourceExists(id: string): BrokerError {
  return new BrokerError(
    'already-exists',
    `Resource already exists in the project (resource=${nameOfKey(id)}).`,
  );
}

/**
 * Replaces the registry's version conflict, after a concurrent creation, with Google's
 * ALREADY_EXISTS text.
 */
export function creationError(caught: unknown, id: string): unknown {
  return caught instanceof BrokerError && caught.kind === 'already-exists' ? resourceExists(id) : caught;
}

export function invalidArgument(details: string): BrokerError {
  return new BrokerError('invalid-argument', details);
}

export function precondition(details: string): BrokerError {
  return new BrokerError('precondition', details);
}

/** The error for Pull or StreamingPull on a push subscription. */
export function notPullable(): BrokerError {
  return precondition('This method is not supported for this subscription type.');
}

export function detachedError(): BrokerError {
  return precondition('The subscription is detached from its topic.');
}

export function badArgument(argument: string): BrokerError {
  return invalidArgument(`You have passed an invalid argument to the service (argument=${argument}).`);
}

export function badAckId(id: string): BrokerError {
  return invalidArgument(`You have passed an invalid ack ID to the service (ack_id=${id}).`);
}

export function badAckDeadline(seconds: number, min: number): BrokerError {
  return invalidArgument(
    `Invalid ack deadline given (ack_deadline=${seconds}). The ack deadline must be between ${min} and 600 seconds.`,
  );
}
