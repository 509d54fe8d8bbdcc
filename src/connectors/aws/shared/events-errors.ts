import type { ErrorKind } from '../../../core/errors.ts';
import { COMMON_ERRORS, faultErrorsWith } from './errors.ts';
import { AwsError, type AwsErrorKind } from '../wire/error.ts';

function modelled(type: string, status = 400): AwsErrorKind {
  return { type, code: type, status, modelled: true };
}

export const EVENTS_ERRORS = {
  accessDenied: modelled('AccessDeniedException'),
  alreadyExists: modelled('ResourceAlreadyExistsException'),
  illegalStatus: modelled('IllegalStatusException'),
  internal: modelled('InternalException', 500),
  invalidPattern: modelled('InvalidEventPatternException'),
  limitExceeded: modelled('LimitExceededException'),
  managedRule: modelled('ManagedRuleException'),
  notFound: modelled('ResourceNotFoundException'),
  policyTooLong: modelled('PolicyLengthExceededException'),
  validation: modelled('ValidationException'),
} as const;

/** EventBridge's error for each kind of core error. `unavailable` and `draining` map to an error that every SDK retries. */
export const EVENTS_ERROR_OF_KIND: Readonly<Record<ErrorKind, AwsErrorKind>> = {
  'not-found': EVENTS_ERRORS.notFound,
  'already-exists': EVENTS_ERRORS.alreadyExists,
  'invalid-argument': EVENTS_ERRORS.validation,
  precondition: COMMON_ERRORS.serviceUnavailable,
  'lease-lost': EVENTS_ERRORS.validation,
  // The SDKs take LimitExceededException for throttling and retry it, but the same request fails again.
  limit: EVENTS_ERRORS.validation,
  forbidden: EVENTS_ERRORS.accessDenied,
  unauthenticated: COMMON_ERRORS.unrecognizedClient,
  unavailable: COMMON_ERRORS.serviceUnavailable,
  draining: COMMON_ERRORS.serviceUnavailable,
  internal: EVENTS_ERRORS.internal,
};

export const EVENTS_FAULT_ERRORS = faultErrorsWith(Object.values(EVENTS_ERROR_OF_KIND));

export function invalid(message: string): AwsError {
  return new AwsError(EVENTS_ERRORS.validation, message);
}

export function notFound(message: string): AwsError {
  return new AwsError(EVENTS_ERRORS.notFound, message);
}

export function alreadyExists(message: string): AwsError {
  return new AwsError(EVENTS_ERRORS.alreadyExists, message);
}

export function limitExceeded(message: string): AwsError {
  return new AwsError(EVENTS_ERRORS.limitExceeded, message);
}
