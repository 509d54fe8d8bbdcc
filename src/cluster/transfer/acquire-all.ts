import type { Clock } from '../../base/clock.js';
import { BrokerError } from '../../core/errors.js';
import type { Claim, Coordinator } from '../contract.js';
import { pause } from '../held-calls.js';
import { claimOf } from '../partitions/claims.js';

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
): Promise<readonly Claim[]> {
  const claims: Claim[] = [];
  for (let leftMs = waitMs; claims.length < partitions;) {
    const claim = await coordinator.claim(claimOf(claims.length));
    if (claim !== undefined) {
      claims.push(claim);
      continue;
    }
    if (leftMs <= 0)
      throw new BrokerError('precondition', 'A node of this cluster is still running. Stop all nodes first');
    await pause(clock, POLL_MS);
    leftMs -= POLL_MS;
  }
  return claims;
}
