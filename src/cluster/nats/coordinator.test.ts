import { describe, expect, it, vi } from 'vitest';
import { Rig, times, type Member } from '../../../test/support/cluster/coordinator-rig.ts';
import { SimulatedBucketClient } from '../../../test/support/simulated/bucket.ts';
import { leadershipKey } from './bucket.ts';

describe('a leadership', () => {
  it('is renewed for as long as NATS answers', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const leadership = await rig.acquire(one);
    for (let i = 0; i < 50; i++) {
      await rig.pass(100);
      expect(leadership?.held).toBe(true);
    }
  });

  it.each([
    ['was paused', false],
    ['was suspended with its machine, which stops the monotonic clock', true],
  ])('is not held by a leader that %s, even before any of its timers run', async (_what, asleep) => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.acquire(one);
    await rig.pass(300);
    one.clock.pause();
    const second = await rig.acquireInTime(two);
    expect(second.held).toBe(true);
    one.clock.resume(asleep);
    expect(first?.held).toBe(false);
    await rig.pass(500);
    expect(await first?.lost).toEqual(expect.any(String));
    expect(second.held).toBe(true);
  });

  it("is not held while the wall clock is past the lease's end, and is held again after the next renewal", async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const leadership = await rig.acquire(one);
    one.faults.wallOffsetMs += 5000;
    expect(leadership?.held).toBe(false);
    await rig.pass(300);
    expect(leadership?.held).toBe(true);
  });

  it('is not regained by a leader that slept when its wall clock is set back', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.acquire(one);
    await rig.pass(300);
    one.clock.pause();
    await rig.acquireInTime(two);
    one.clock.resume(true);
    expect(first?.held).toBe(false);
    one.faults.wallOffsetMs -= 5000;
    expect(first?.held).toBe(false);
  });

  it('is in doubt from when the wall clock is set back until the next renewal, because a sleep would go unnoticed', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.acquire(one);
    await rig.pass(300);
    one.client.isSevered = true;
    one.faults.wallOffsetMs -= 5000;
    expect(first?.held).toBe(false);
    one.client.isSevered = false;
    await rig.pass(400);
    expect(first?.held).toBe(true);
    one.faults.wallOffsetMs -= 5000;
    expect(first?.held).toBe(false);
    one.clock.pause();
    await rig.acquireInTime(two);
    one.clock.resume(true);
    expect(first?.held).toBe(false);
  });

  it('ends before the next one can begin, for any clock drift and whenever NATS stops answering', async () => {
    for (const rate of [0.97, 1, 1.03]) {
      for (let at = 0; at < 400; at += 40) {
        const rig = new Rig();
        const [one, two] = [await rig.member('one', { wallOffsetMs: 0, rate }), await rig.member('two')];
        const first = await rig.acquire(one);
        await rig.pass(300 + at);
        one.client.isSevered = true;
        const second = await rig.acquireInTime(two);
        expect(second.epoch).toBeGreaterThan(first?.epoch ?? 0);
        expect(first?.held).toBe(false);
      }
    }
  });

  it("keeps its holder and its epoch when the bucket's leader loses the record, and that server is named", async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const two = await rig.member('two');
    await rig.acquire(one);
    await rig.pass(times.beatMs);
    rig.bucket.kept.delete(leadershipKey('p'));
    expect(await rig.acquire(two)).toBeUndefined();
    expect(await rig.finish(two.coordinator.leaderOf('p'))).toEqual({ id: 'one' });
    await rig.pass(11_000);
    expect(rig.problems.list()).toEqual([
      { code: 'replica-damaged', message: expect.stringContaining('server n0 ') as string },
    ]);
    one.clock.end();
    expect((await rig.acquireInTime(two)).epoch).toBe(2);
    await rig.pass(11_000);
    expect(rig.problems.list()).toEqual([]);
  });

  it('notifies the watchers when it is released', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const leadership = await rig.acquire(one);
    let told = 0;
    two.coordinator.watchLeaderships(() => told++);
    await rig.pass(500);
    expect(told).toBe(0);
    await rig.finish(leadership?.release() ?? Promise.resolve());
    await rig.pass(20);
    expect(told).toBe(1);
    expect(await rig.acquire(two)).toBeDefined();
  });

  it('is released by a member that has missed both the answer to its request and the watch update', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const acquiring = one.coordinator.acquire('p');
    while (!rig.bucket.kept.has(leadershipKey('p'))) await rig.pass(0.1);
    one.client.isSevered = true;
    await rig.pass(10);
    one.client.isSevered = false;
    await expect(rig.finish(acquiring)).rejects.toMatchObject({ kind: 'unavailable' });
    // A follower of the controller does not ask again while the bucket names a leader.
    await rig.finish(one.coordinator.leaderOf('p'));
    await rig.pass(times.leaseMs);
    expect(await rig.acquire(two)).toBeDefined();
  });
});

describe('a member that is out of contact with the bucket', () => {
  it('considers no other member dead until it is in contact again and sees one expire', async () => {
    const rig = new Rig();
    const [one, other] = [await rig.member('one'), await rig.member('other')];
    await rig.pass(times.leaseMs);
    const ids = (): string[] => other.coordinator.members().map(({ id }) => id);
    expect(ids()).toEqual(['one', 'other']);
    const seen: number[] = [];
    other.coordinator.watchMembers((members) => seen.push(members.length));
    other.client.isSevered = true;
    await rig.pass(times.leaseMs * 5);
    other.client.isSevered = false;
    await rig.pass(times.leaseMs * 2);
    expect(seen).toEqual([]);
    one.client.isSevered = true;
    await rig.pass(times.leaseMs * 3);
    expect(ids()).toEqual(['other']);
  });

  it('drops only the dead member within a lease after an election, although no watch can be started', async () => {
    const rig = new Rig();
    const dead = await rig.member('dead');
    const survivors = [await rig.member('one'), await rig.member('two')];
    await rig.pass(times.leaseMs);
    dead.clock.end();
    rig.bucket.hasNoLeader = true;
    for (const { client } of survivors) client.watch = () => Promise.reject(new Error('timeout'));
    await rig.pass(times.leaseMs * 4);
    rig.bucket.hasNoLeader = false;
    await rig.pass(times.leaseMs);
    for (const { coordinator } of survivors)
      expect(coordinator.members()).toEqual([{ id: 'one' }, { id: 'two' }]);
  });

  it('forgets a member whose key was removed in the meantime', async () => {
    const rig = new Rig();
    const [one, other] = [await rig.member('one'), await rig.member('other')];
    await rig.pass(times.leaseMs);
    one.clock.end();
    other.client.isSevered = true;
    rig.bucket.kept.delete('members.one');
    await rig.pass(times.leaseMs * 2);
    other.client.isSevered = false;
    await rig.pass(times.leaseMs * 4);
    expect(other.coordinator.members()).toEqual([{ id: 'other' }]);
  });
});

describe.each([2, -2])('a member that watches a replica whose revisions are off by %i', (shift) => {
  async function shifted(rig: Rig): Promise<Member> {
    const member = await rig.member('shifted');
    member.client.revisionShift = shift;
    await rig.pass(times.leaseMs);
    return member;
  }

  it('keeps its leaderships', async () => {
    const rig = new Rig();
    const member = await shifted(rig);
    const leadership = await rig.acquire(member);
    // The member then restarts its watch, and receives its own leadership record.
    member.client.isSevered = true;
    await rig.pass(times.leaseMs);
    member.client.isSevered = false;
    await rig.pass(times.leaseMs);
    expect(leadership?.held).toBe(true);
  });

  it('notices that another member has died', async () => {
    const rig = new Rig();
    const other = await rig.member('other');
    const { coordinator } = await shifted(rig);
    expect(coordinator.members()).toHaveLength(2);
    other.client.isSevered = true;
    await rig.pass(times.leaseMs * 3);
    expect(coordinator.members()).toEqual([{ id: 'shifted' }]);
  });

  it('releases a leadership again when the first release was lost', async () => {
    const rig = new Rig();
    const [other, member] = [await rig.member('other'), await shifted(rig)];
    const leadership = await rig.acquire(member);
    await rig.pass(times.beatMs);
    member.client.lost = 1;
    const released = leadership?.release() ?? Promise.resolve();
    member.client.lost = 0;
    await rig.finish(released);
    await rig.pass(times.leaseMs);
    expect(await rig.acquire(other)).toBeDefined();
  });
});

it('lets a starting node lead only when it knows the other members', async () => {
  const rig = new Rig();
  await rig.member('one');
  const watch = vi.spyOn(SimulatedBucketClient.prototype, 'watch').mockRejectedValue(new Error('timeout'));
  const two = await rig.member('two');
  await expect(rig.acquire(two)).rejects.toMatchObject({ kind: 'unavailable' });
  watch.mockRestore();
  expect((await rig.acquire(two))?.held).toBe(true);
  expect(two.coordinator.members().map(({ id }) => id)).toEqual(['one', 'two']);
});

describe('a node that returns in a new term, while its watch delivers nothing', () => {
  async function returned() {
    const rig = new Rig();
    const [away] = [await rig.member('away'), await rig.member('stayed')];
    await rig.pass(times.leaseMs);
    away.client.isSevered = true;
    await rig.pass(2 * times.leaseMs);
    await rig.member('new');
    const watch = vi.spyOn(away.client, 'watch').mockRejectedValue(new Error('timeout'));
    await rig.pass(2 * times.leaseMs);
    away.client.isSevered = false;
    while (away.coordinator.hasLease !== true) await rig.pass(10);
    await expect(rig.acquire(away)).rejects.toThrow(/has not read the members/);
    return { rig, away, watch };
  }

  it('leads only when it knows who has joined meanwhile', async () => {
    const { rig, away, watch } = await returned();
    const ready = vi.fn();
    away.coordinator.watchLeaderships(ready);
    watch.mockRestore();
    while (ready.mock.calls.length === 0) await rig.pass(10);
    expect(away.coordinator.members().map(({ id }) => id)).toEqual(['away', 'new', 'stayed']);
    expect((await rig.acquire(away))?.held).toBe(true);
  });

  it('leads all the same after three leases, because no other node may be left', async () => {
    const { rig, away } = await returned();
    await rig.pass(3 * times.leaseMs);
    expect((await rig.acquire(away))?.held).toBe(true);
  });
});
