import { BrokerError } from '../../../core/errors.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';

const KINDS = new Map<number, BrokerError['kind']>([
  [ErrorCode.TOPIC_ALREADY_EXISTS, 'already-exists'],
  [ErrorCode.POLICY_VIOLATION, 'limit'],
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'not-found'],
  [ErrorCode.GROUP_ID_NOT_FOUND, 'not-found'],
  [ErrorCode.NON_EMPTY_GROUP, 'precondition'],
  [ErrorCode.NOT_COORDINATOR, 'unavailable'],
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, 'unavailable'],
  [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'unavailable'],
]);

/** An error as the admin API reports it. */
export function brokerErrorOf(caught: unknown): BrokerError {
  if (!(caught instanceof KafkaError)) return BrokerError.from(caught);
  return new BrokerError(KINDS.get(caught.code) ?? 'invalid-argument', caught.message);
}
