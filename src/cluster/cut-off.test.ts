import { describe, expect, it, vi } from 'vitest';
import { Rig, times } from '../../test/support/cluster/coordinator-rig.ts';
import { watchForCutOff } from './cut-off.ts';

async function watched() {
  const rig = new Rig();
  const member = await rig.member('a');
  const cutOff = vi.fn();
  watchForCutOff({ ...member, leaseMs: times.leaseMs }, cutOff);
  return { ...member, rig, cutOff };
}

describe('a node', () => {
  it.each(['does not answer', 'has lost its peers'])('is cut off when its server %s', async (fault) => {
    const { rig, client, cutOff } = await watched();
    if (fault === 'does not answer') client.isSevered = true;
    else rig.bucket.hasNoLeader = true;
    await rig.pass(18_000);
    expect(cutOff.mock.calls).toEqual([['This node could not write to NATS for 15 s']]);
  });

  it('is not cut off by elections, a freeze or a jump of its clock', async () => {
    const { rig, clock, faults, cutOff } = await watched();
    for (let election = 0; election < 2; election++) {
      rig.bucket.hasNoLeader = true;
      await rig.pass(12_000);
      rig.bucket.hasNoLeader = false;
      await rig.pass(3_000);
    }
    clock.pause();
    await rig.pass(60_000);
    faults.wallOffsetMs = 3_600_000;
    clock.resume(false);
    await rig.pass(20_000);
    expect(cutOff).not.toHaveBeenCalled();
  });
});
