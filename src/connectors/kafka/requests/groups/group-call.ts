import { BrokerError } from '../../../../core/errors.ts';
import { failureOf, type Failure, type FailureCodes } from '../../session/failures.ts';
import type { Call } from '../../session/handler.ts';
import { requireRight } from '../../session/rights.ts';
import { ErrorCode } from '../../wire/errors.ts';

const GROUP_CODES: FailureCodes = {
  denied: ErrorCode.GROUP_AUTHORIZATION_FAILED,
  unavailable: ErrorCode.COORDINATOR_NOT_AVAILABLE,
};
const MESSAGE_CHARS_MAX = 2_000;

export function groupFailureOf(caught: unknown, call: Call): Failure {
  const { errorCode, errorMessage } = failureOf(caught, call, GROUP_CODES);
  // A resource alarm passes, so the client must try again instead of giving up.
  const isAlarm = caught instanceof BrokerError && caught.kind === 'limit';
  return {
    errorCode: isAlarm ? GROUP_CODES.unavailable : errorCode,
    errorMessage: errorMessage.slice(0, MESSAGE_CHARS_MAX),
  };
}

/** Checks the client's right to a group, runs `work`, and turns any error into Kafka's code. */
export async function withGroup<T>(
  call: Call,
  groupId: string,
  work: () => Promise<T>,
): Promise<T | Failure> {
  try {
    requireRight(call, 'group', groupId);
    return await work();
  } catch (caught) {
    return groupFailureOf(caught, call);
  }
}

/** A member's address, as Java prints it. */
export function hostOf({ connection }: Call): string {
  return `/${(connection.socket.remoteAddress ?? '').replace(/^::ffff:/, '')}`;
}
