import { AccessDenied } from '../../core/access/resource.ts';
import { BrokerError } from '../../core/errors.ts';
import { grpcStatus, type GrpcErrorTable } from '../../transport/grpc/service-calls.ts';
import { status, type GrpcStatus } from '../../transport/grpc/status-codes.ts';
import { TEXTS } from './error-texts.ts';

/**
 * The status code for each kind of error. KubeMQ answers bad input with INTERNAL and a numbered
 * text. Errors that clients should retry are UNAVAILABLE.
 */
export const NATIVE_STATUS: GrpcErrorTable = {
  'not-found': status.NOT_FOUND,
  'already-exists': status.ALREADY_EXISTS,
  'invalid-argument': status.INTERNAL,
  precondition: status.FAILED_PRECONDITION,
  'lease-lost': status.FAILED_PRECONDITION,
  limit: status.RESOURCE_EXHAUSTED,
  forbidden: status.PERMISSION_DENIED,
  unauthenticated: status.UNAUTHENTICATED,
  unavailable: status.UNAVAILABLE,
  draining: status.UNAVAILABLE,
  internal: status.INTERNAL,
};

/** Ends a call with exactly this status, where KubeMQ's API prescribes one. */
export class CallError extends Error {
  readonly status: GrpcStatus;

  constructor(answer: GrpcStatus) {
    super(answer.details);
    this.name = 'CallError';
    this.status = answer;
  }

  /** Bad input: INTERNAL with KubeMQ's text. */
  static input(text: string): CallError {
    return new CallError({ code: status.INTERNAL, details: text });
  }
}

/** The status for whatever was caught. */
export function nativeStatus(caught: unknown): GrpcStatus {
  if (caught instanceof CallError) return caught.status;
  if (caught instanceof AccessDenied) return { code: status.PERMISSION_DENIED, details: TEXTS.accessDenied };
  const answer = grpcStatus(caught, NATIVE_STATUS);
  if (answer.code === status.UNAUTHENTICATED) return { ...answer, details: TEXTS.unauthenticated };
  const { kind, errorCode } = BrokerError.from(caught);
  return kind === 'draining' ? { ...answer, details: TEXTS.shutdown } : { ...answer, errorCode };
}

/** The error text for any caught value, for operations that report failures inside the response. */
export function nativeText(caught: unknown): string {
  return nativeStatus(caught).details;
}
