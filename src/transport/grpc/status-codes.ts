import type { ErrorCode } from '../../core/errors.ts';

/** Status codes of gRPC. */
export const status = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;

export const FAILURE_NAMES: readonly string[] = Object.keys(status).filter((name) => name !== 'OK');

export type StatusCode = (typeof status)[keyof typeof status];

/** The status that ends a call with an error. */
export interface GrpcStatus {
  readonly code: StatusCode;
  readonly details: string;
  /** Additional trailers. Binary values need a name that ends in `-bin`, such as `grpc-status-details-bin`. */
  readonly trailers?: readonly (readonly [name: string, value: string | Uint8Array])[];
  /** The code of the broker's error behind this status. It reaches other nodes, but no client. */
  readonly errorCode?: ErrorCode | undefined;
  /** Set by an injected fault: a REST client's connection is closed without an answer. */
  readonly dropsConnection?: true;
}

/** An error in a call that the transport detects, not the handler. */
export class GrpcError extends Error {
  readonly status: GrpcStatus;

  constructor(code: StatusCode, details: string) {
    super(details);
    this.name = 'GrpcError';
    this.status = { code, details };
  }
}
