import { describe, expect, it, vi } from 'vitest';
import { Rig, times } from '../../../test/support/cluster/coordinator-rig.ts';
import { silentLog } from '../../base/log.ts';
import type { OpenBroker } from '../../core/broker.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { ControllerElection } from './controller-election.ts';
import { leadershipNameOf } from './leadership-name.ts';

/** A leader of the controller, and a follower that has caught up. */
async function idleCluster() {
  const rig = new Rig();
  const leader = await rig.member('leader');
  const leadership = await rig.finish(leader.coordinator.acquire(leadershipNameOf(CONTROLLER)));
  const { coordinator, clock, client } = await rig.member('follower');
  const election = new ControllerElection({ isGateway: false });
  election.start({
    coordinator,
    openJournal: async ({ onFollow, leaderEpoch }) => {
      onFollow(0);
      await leaderEpoch;
      return {} as Journal;
    },
    openBroker: async () => ({}) as OpenBroker,
    clock,
    monotonicMs: clock.monotonicMs,
    log: silentLog,
  });
  await rig.pass(times.leaseMs);
  return { rig, leader, leadership: leadership!, client, election };
}

const MOMENTS_MS = [0, 130, 370, 590, 850];

describe("an idle follower of the controller's leader", () => {
  it('reads the bucket about once in each node lease, and writes only its heartbeats', async () => {
    const { rig, client } = await idleCluster();
    const reads = vi.spyOn(client, 'get');
    const writes = vi.spyOn(client, 'update');
    await rig.pass(20 * times.leaseMs);
    expect(reads.mock.calls.length).toBeLessThanOrEqual(25);
    // These reads find a damaged bucket.
    expect(reads.mock.calls.length).toBeGreaterThanOrEqual(19);
    expect(writes.mock.calls.length).toBeLessThanOrEqual(100);
  });

  it.each(MOMENTS_MS)(
    'takes over when the lease of a leader that goes silent after %i ms expires',
    async (ms) => {
      const { rig, leader, election } = await idleCluster();
      await rig.pass(ms);
      leader.client.isSevered = true;
      await rig.pass(times.leaseMs + 100);
      expect(election.leadership?.held).toBe(true);
    },
  );

  it.each(MOMENTS_MS)('takes over at once from a leader that resigns after %i ms', async (ms) => {
    const { rig, leadership, election } = await idleCluster();
    await rig.pass(ms);
    await rig.finish(leadership.release());
    await rig.pass(50);
    expect(election.leadership?.held).toBe(true);
  });
});
