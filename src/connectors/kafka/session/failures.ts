import { AccessDenied } from '../../../core/access/resource.ts';
import { BrokerError, kindForClient } from '../../../core/errors.ts';
import { chosenError, dropsConnection } from '../../../core/ports/faults.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { OpenCall } from './handler.ts';

/** A message may quote the client's input, and a response cannot hold a string of any length. */
const MESSAGE_CHARS_MAX = 1_000;

export interface Failure {
  readonly errorCode: number;
  readonly errorMessage: string;
}

/** The codes for the two errors whose meaning depends on the request. */
export interface FailureCodes {
  readonly denied: number;
  /** The client retries after it. */
  readonly unavailable: number;
}

export const TOPIC_CODES: FailureCodes = {
  denied: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  unavailable: ErrorCode.NOT_LEADER_OR_FOLLOWER,
};

/** What a client is told of an error. Throws an injected fault that must drop the connection. */
export function failureOf(caught: unknown, { connection }: OpenCall, codes = TOPIC_CODES): Failure {
  if (caught instanceof KafkaError)
    return { errorCode: caught.code, errorMessage: caught.message.slice(0, MESSAGE_CHARS_MAX) };
  if (dropsConnection(caught)) throw caught;
  const error = BrokerError.from(caught);
  if (error.kind === 'internal')
    connection.context.log.error('Internal error while serving a Kafka request', {
      error: error.cause ?? error,
    });
  return {
    errorCode: chosenError(error, ErrorCode) ?? codeOf(error, codes),
    errorMessage: error.message.slice(0, MESSAGE_CHARS_MAX),
  };
}

function codeOf(error: BrokerError, codes: FailureCodes): number {
  if (error instanceof AccessDenied) return codes.denied;
  switch (kindForClient(error)) {
    case 'not-found':
      return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    case 'unavailable':
    case 'draining':
      return codes.unavailable;
    case 'limit':
    case 'precondition':
      return ErrorCode.POLICY_VIOLATION;
    case 'invalid-argument':
    case 'already-exists':
      return ErrorCode.INVALID_REQUEST;
    default:
      return ErrorCode.UNKNOWN_SERVER_ERROR;
  }
}
