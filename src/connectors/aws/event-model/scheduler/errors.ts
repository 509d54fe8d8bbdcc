import { BrokerError, type ErrorKind } from '../../../../core/errors.ts';
import { COMMON_ERRORS } from '../../shared/errors.ts';
import type { AwsErrorKind } from '../../wire/error.ts';

function modelled(type: string, status: number): AwsErrorKind {
  return { type, code: type, status, modelled: true };
}

const VALIDATION = modelled('ValidationException', 400);

/** Scheduler's error for each kind of core error. Its operations throw BrokerError, so that the admin API can call them too. */
export const SCHEDULER_ERRORS: Readonly<Record<ErrorKind, AwsErrorKind>> = {
  'not-found': modelled('ResourceNotFoundException', 404),
  'already-exists': modelled('ConflictException', 409),
  'invalid-argument': VALIDATION,
  precondition: COMMON_ERRORS.serviceUnavailable,
  'lease-lost': VALIDATION,
  limit: modelled('ServiceQuotaExceededException', 402),
  forbidden: modelled('AccessDeniedException', 403),
  unauthenticated: COMMON_ERRORS.unrecognizedClient,
  unavailable: COMMON_ERRORS.serviceUnavailable,
  draining: COMMON_ERRORS.serviceUnavailable,
  internal: modelled('InternalServerException', 500),
};

export function invalid(message: string): BrokerError {
  return new BrokerError('invalid-argument', message);
}
