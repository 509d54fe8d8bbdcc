import { failureOf, type FailureCodes } from '../../session/failures.ts';
import type { Call } from '../../session/handler.ts';
import { requireRight } from '../../session/rights.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { groupFailureOf } from '../groups/group-call.ts';

export const TRANSACTION_CODES: FailureCodes = {
  denied: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  unavailable: ErrorCode.COORDINATOR_NOT_AVAILABLE,
};

/** The first version of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn whose clients know PRODUCER_FENCED. */
const FENCED_FROM = 2;

/** Checks the right to write with a transactional id, runs `work`, which may return an error code, and turns any error into a code. */
export async function withTransactionalId(
  call: Call,
  transactionalId: string,
  work: () => Promise<unknown>,
  fencedFrom = FENCED_FROM,
): Promise<number> {
  try {
    requireRight(call, 'transaction', transactionalId);
    const result = await work();
    return typeof result === 'number' ? result : ErrorCode.NONE;
  } catch (caught) {
    const { errorCode, errorMessage } = failureOf(caught, call, TRANSACTION_CODES);
    // These responses have no room for a message, and the code does not say which limit was reached.
    if (errorCode === ErrorCode.POLICY_VIOLATION)
      call.connection.context.log.warn('Refused a request of a transactional Kafka producer', {
        reason: errorMessage,
      });
    return errorCode === ErrorCode.PRODUCER_FENCED && call.version < fencedFrom
      ? ErrorCode.INVALID_PRODUCER_EPOCH
      : errorCode;
  }
}

/** Returns the error code for a client that may not commit a group's offsets, or NONE. */
export function groupRefusal(call: Call, groupId: string): number {
  try {
    requireRight(call, 'group', groupId);
    return ErrorCode.NONE;
  } catch (caught) {
    return groupFailureOf(caught, call).errorCode;
  }
}
