import { describe, expect, it } from 'vitest';
import { Rig, times } from '../../../test/support/cluster/coordinator-rig.ts';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { nextTurn } from '../../base/turn.ts';
import { EXTENDED_LEASES_MAX, OwnWitness } from './witness.ts';

async function cluster() {
  const rig = new Rig();
  rig.hasWitnesses = true;
  const one = await rig.member('one');
  const two = await rig.member('two');
  const leadership = (await rig.acquire(one))!;
  await rig.pass(times.leaseMs);
  /** How long the leadership stays held without a gap, up to `msMax`. */
  const heldForMs = async (msMax: number): Promise<number> => {
    let ms = 0;
    for (; ms < msMax && leadership.held; ms += 20) await rig.pass(20);
    return ms;
  };
  return { rig, one, two, leadership, heldForMs };
}

describe('a node lease with a witness', () => {
  it('is held throughout each election of a leader for the bucket', async () => {
    const { rig, two, heldForMs } = await cluster();
    expect(rig.witness.kept.size).toBe(0);
    for (let election = 0; election < 2; election++) {
      rig.bucket.hasNoLeader = true;
      expect(await heldForMs(times.leaseMs * 4.5)).toBe(times.leaseMs * 4.5);
      rig.bucket.hasNoLeader = false;
      expect(await heldForMs(times.leaseMs)).toBe(times.leaseMs);
      expect(await rig.acquire(two)).toBeUndefined();
    }
  });

  it('is taken over one lease after a crash, also by nodes that compete', async () => {
    const { rig, one, two } = await cluster();
    await rig.member('three');
    one.clock.end();
    const crashedAt = rig.time.now;
    await rig.acquireInTime(two);
    expect(rig.time.now - crashedAt).toBeLessThan(times.leaseMs + times.beatMs);
  });

  it.each([
    ['reaches', false, 3],
    ['cannot reach', true, EXTENDED_LEASES_MAX + 1],
  ])(
    'has expired when a node that %s the witness takes over from one that reaches only the witness',
    async (_how, isSevered, leasesMax) => {
      const { rig, one, two, leadership } = await cluster();
      one.client.lost = 1;
      two.witnessClient.isSevered = isSevered;
      const cutAt = rig.time.now;
      await rig.acquireInTime(two);
      expect(rig.time.now - cutAt).toBeLessThan(times.leaseMs * leasesMax);
      for (let ms = 0; ms < times.leaseMs * 2; ms += 20) {
        expect(leadership.held).toBe(false);
        await rig.pass(20);
      }
    },
  );

  it.each([1, 2, 3, 4])('never has two holders, whatever is lost or frozen (seed %i)', async (seed) => {
    const { rig, one, two, leadership } = await cluster();
    const random = randomFrom(seed);
    const members = [one, two];
    const leaderships = [leadership];
    for (let round = 0; round < 60; round++) {
      for (const { client, witnessClient } of members) {
        client.lost = [0, 0, 0.5, 1][random.below(4)]!;
        witnessClient.lost = [0, 0, 0.3, 1][random.below(4)]!;
      }
      const frozen = members[random.below(8)];
      frozen?.clock.pause();
      for (let steps = random.below(60); steps > 0; steps--) {
        for (const { coordinator } of members.filter((member) => member !== frozen))
          coordinator.acquire('p').then(
            (acquired) => acquired && leaderships.push(acquired),
            () => undefined,
          );
        await rig.pass(50);
        expect(leaderships.slice(0, -1).filter(({ held }) => held)).toEqual([]);
      }
      frozen?.clock.resume(false);
    }
    expect(leaderships.length).toBeGreaterThan(2);
  });
});

it('replaces a witness after a late heartbeat, because one whose answer was lost may have named it', async () => {
  const witness = new OwnWitness({
    self: 'one',
    witnesses: { choose: async () => 'stream', write: async () => 1 },
    times,
    monotonicMs: () => 0,
  });
  witness.heartbeatStored({ isLate: false });
  await nextTurn();
  witness.heartbeatStored({ isLate: false });
  const named = witness.subject;
  expect(named).toBeDefined();
  witness.heartbeatStored({ isLate: true });
  expect(witness.subject).not.toBe(named);
});
