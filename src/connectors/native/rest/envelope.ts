import { status, type GrpcStatus, type StatusCode } from '../../../transport/grpc/status-codes.ts';
import { writeJson } from '../wire/json-text.ts';

/** The JSON envelope of every response except routing errors. */
export function envelope(data: unknown, error?: string): string {
  const isError = error !== undefined;
  return writeJson({ is_error: isError, message: isError ? error : 'OK', data: isError ? null : data }, '\t');
}

/** The body of a routing error, such as an unknown path or a wrong method. */
export function routerError(code: number, message: string): string {
  return writeJson({ error_code: code, message });
}

/** The HTTP statuses of failed calls. All other codes map to 400, like bad input. */
const STATUSES: Partial<Record<StatusCode, number>> = {
  [status.UNAVAILABLE]: 503,
  [status.UNAUTHENTICATED]: 401,
  [status.PERMISSION_DENIED]: 403,
};

export function httpStatus({ code, errorCode }: GrpcStatus): number {
  // KubeMQ uses INTERNAL for both bad input and internal errors.
  if (code === status.INTERNAL && errorCode === 'unexpected') return 500;
  return STATUSES[code] ?? 400;
}
