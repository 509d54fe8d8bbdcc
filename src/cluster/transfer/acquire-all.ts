import type { Clock } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { AcquiredLeadership, Coordinator } from '../contract.ts';
import { pause } from '../held-calls.ts';
import { leadershipNameOf } from '../partitions/leadership-name.ts';

const POLL_MS = 150;

/**
 * Acquires the leadership of every partition, waiting `waitMs` for the node leases of crashed nodes to end. Partition 0 comes first
 * because a running cluster never gives it up, so no partition is taken while it moves between two running nodes.
 */
export async function acquireAll(
  coordinator: Coordinator,
  partitions: number,
  waitMs: number,
  clock: Clock,
): Promise<readonly AcquiredLeadership[]> {
  const leaderships: AcquiredLeadership[] = [];
  for (let leftMs = waitMs; leaderships.length < partitions;) {
    const leadership = await coordinator.acquire(leadershipNameOf(leaderships.length));
    if (leadership !== undefined) {
      leaderships.push(leadership);
      continue;
    }
    if (leftMs <= 0)
      throw new BrokerError('precondition', 'A node of this cluster is still running. Stop all nodes first');
    await pause(clock, POLL_MS);
    leftMs -= POLL_MS;
  }
  return leaderships;
}
