import { HolderChecks } from '../../../src/cluster/holder-checks.ts';

/**
 * A lease that went to another node expires when that node has answered a ping. A test that moves its clock expects the lease to have
 * ended by its next call, and would race with that ping. So in its process every node counts as answering. `test/cluster-faults/lease-ends` covers the
 * ping itself, in real time.
 */
export function answerHolderChecksAtOnce(): void {
  HolderChecks.prototype.causeOfExpiry = () => 'expired';
}
