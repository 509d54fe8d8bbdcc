import { ErrorCode, KafkaError } from '../../wire/errors.ts';

export function invalidAssignment(problem: string): KafkaError {
  return new KafkaError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, `The manual partition assignment ${problem}.`);
}

/** Only the form is checked. Polymq places partitions itself, and a set-up that was written for three brokers must work. */
export function requireAssignments(assignments: readonly { readonly brokerIds: readonly number[] }[]): void {
  for (const { brokerIds } of assignments) {
    if (brokerIds.length === 0) throw invalidAssignment('includes an empty replica list');
    if (brokerIds.some((id) => id < 0)) throw invalidAssignment('includes a negative broker id');
    if (new Set(brokerIds).size < brokerIds.length)
      throw invalidAssignment('includes a broker more than once');
    if (brokerIds.length !== assignments[0]?.brokerIds.length)
      throw invalidAssignment('gives the partitions different numbers of replicas');
  }
}
