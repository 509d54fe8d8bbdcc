import type { KvEntry } from '@nats-io/kv';
import { describe, expect, it, vi } from 'vitest';
import { Rig, times, type Member } from '../../../test/support/cluster/coordinator-rig.ts';
import { SimulatedBucketClient } from '../../../test/support/simulated/bucket.ts';
import type { AcquiredLeadership } from '../contract.ts';
import { leadershipKey, memberKey, writeAt } from './bucket.ts';

describe('a node lease', () => {
  it('takes one write for each heartbeat, however many leaderships depend on it', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const leaderships = await rig.finish(
      Promise.all(Array.from({ length: 8 }, (_, i) => one.coordinator.acquire(`p${i}`))),
    );
    let writes = 0;
    rig.bucket.watchers.add(() => writes++);
    await rig.pass(times.beatMs * 10);
    expect(writes).toBeLessThanOrEqual(10);
    expect(leaderships.map((leadership) => leadership?.held)).toEqual(Array(8).fill(true));
  });

  it('begins although an earlier attempt to join has stored a heartbeat', async () => {
    const rig = new Rig();
    const { client } = await rig.member('other');
    await rig.finish(
      writeAt(client.access.kv, { key: memberKey('one'), revision: 0 }, { term: 1, about: {} }),
    );
    expect((await rig.member('one')).coordinator.hasLease).toBe(true);
  });

  it('survives an election in NATS: it is in doubt meanwhile, no other node takes over, and it is valid again right after', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const leadership = await rig.acquire(one);
    let told = 0;
    one.coordinator.watchLeaderships(() => told++);
    await rig.pass(500);
    rig.bucket.hasNoLeader = true;
    await rig.pass(times.leaseMs * 4.5);
    expect([leadership?.held, told]).toEqual([false, 0]);
    rig.bucket.hasNoLeader = false;
    for (let i = 0; i < 10; i++) {
      await rig.pass(times.beatMs / 2);
      expect(two.coordinator.members()).toHaveLength(2);
      expect(await rig.acquire(two).catch(() => undefined)).toBeUndefined();
    }
    expect([leadership?.held, told, one.client.serversLeft]).toEqual([true, 1, 0]);
  });

  it.each([
    ['no server answers', 3.5, (_: Rig, one: Member) => (one.client.isSevered = true)],
    ['the bucket stays without a leader', 7, (rig: Rig) => (rig.bucket.hasNoLeader = true)],
  ])(
    'is given up when %s, and its leaderships are free once the node continues',
    async (_when, leases, inject) => {
      const rig = new Rig();
      const [one, two] = [await rig.member('one'), await rig.member('two')];
      const leadership = await rig.acquire(one);
      const lost: string[] = [];
      void leadership?.lost.then((reason) => lost.push(reason));
      two.clock.pause();
      inject(rig, one);
      await rig.pass(times.leaseMs * leases);
      expect(lost).toEqual([expect.stringContaining('node lease expired')]);
      if (rig.bucket.hasNoLeader) expect(one.client.serversLeft).toBe(1);
      one.client.isSevered = rig.bucket.hasNoLeader = false;
      two.clock.resume(false);
      await rig.pass(times.leaseMs);
      expect(await rig.finish(two.coordinator.leaderOf('p'))).toBeUndefined();
      expect((await rig.acquire(two))?.epoch).toBe(2);
      expect(leadership?.held).toBe(false);
    },
  );

  it('is kept by leaving a silent server before the other nodes end the lease', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const leadership = await rig.acquire(one);
    await rig.pass(500);
    one.client.isSevered = true;
    for (let ms = 0; ms < times.leaseMs * 2; ms += 10) {
      await rig.pass(10);
      if (one.client.serversLeft > 0) one.client.isSevered = false;
    }
    expect([leadership?.held, one.client.serversLeft]).toEqual([true, 1]);
    expect(await rig.acquire(two)).toBeUndefined();
  });

  it.each([
    ['isolated', 3],
    ['unknown', 1],
  ] as const)(
    'that cannot be renewed through servers that are %s makes the node try %i more',
    async (reach, moves) => {
      const rig = new Rig();
      const { client } = await rig.member('one');
      client.lost = 1;
      client.reach = reach;
      await rig.pass(times.leaseMs * 1.25);
      expect(client.serversLeft).toBe(1);
      await rig.pass(times.leaseMs * 4);
      expect(client.serversLeft).toBe(moves);
    },
  );

  it('cannot be renewed by a node that was considered dead, which rejoins without its leaderships', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const leadership = await rig.acquire(one);
    one.client.isSevered = true;
    await rig.pass(times.leaseMs * 1.5);
    expect(two.coordinator.members()).toEqual([{ id: 'two' }]);
    one.client.isSevered = false;
    await rig.pass(times.leaseMs);
    expect(leadership?.held).toBe(false);
    expect(two.coordinator.members()).toHaveLength(2);
    expect((await rig.acquire(two))?.epoch).toBe(2);
  });

  it('that is given up early frees its leaderships only when it would have expired, because catalog leases may depend on it', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const leadership = await rig.acquire(one);
    await rig.pass(500);
    const promisedUntil = rig.time.now + (leadership?.leaseLeftMs ?? 0);
    // Simulate a renewal whose reply was lost, followed by a read from a server that is behind.
    rig.bucket.write('members.one', JSON.stringify({ term: 1 }));
    vi.spyOn(one.client, 'get').mockResolvedValueOnce(null);
    await rig.acquireInTime(two);
    expect(leadership?.held).toBe(false);
    expect(rig.time.now).toBeGreaterThan(promisedUntil);
  });

  it('is not ended because of a server that is behind and does not know the member yet', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const leadership = await rig.acquire(one);
    const two = await rig.member('two');
    await rig.pass(20);
    rig.bucket.watchers.clear();
    await rig.pass(times.beatMs * 3);
    const get = two.client.get.bind(two.client);
    two.client.get = (key) => (key === 'members.one' ? Promise.resolve(null) : get(key));
    expect(await rig.acquire(two)).toBeUndefined();
    expect(leadership?.held).toBe(true);
  });

  it('does not keep a leadership after a lost reply to its acquisition, or after a lost release', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const create = one.client.create.bind(one.client);
    one.client.create = (key, value) => create(key, value).then(() => Promise.reject(new Error('timeout')));
    await expect(rig.acquire(one)).rejects.toMatchObject({ kind: 'unavailable' });
    await rig.pass(times.beatMs * 2);
    const leadership = await rig.acquire(two);
    expect(leadership?.epoch).toBe(2);
    await rig.pass(20);
    two.client.isSevered = true;
    await rig.finish(leadership?.release() ?? Promise.resolve());
    two.client.isSevered = false;
    await rig.pass(times.beatMs * 2);
    expect((await rig.acquire(one))?.epoch).toBe(3);
  });

  it('does not begin a leadership when NATS accepted a competing write right after its own', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const create = one.client.create.bind(one.client);
    one.client.create = (key, value) =>
      create(key, value).finally(() =>
        rig.bucket.write(key, JSON.stringify({ owner: 'two', term: 1, epoch: 1 })),
      );
    expect(await rig.acquire(one)).toBeUndefined();
  });

  it('loses a leadership that the bucket gives to another node, as NATS may do during a renewal', async () => {
    const rig = new Rig();
    const leadership = await rig.acquire(await rig.member('one'));
    rig.bucket.write(leadershipKey('p'), JSON.stringify({ owner: 'two', term: 1, epoch: 2 }));
    expect(await rig.finish(leadership?.lost ?? Promise.resolve(''))).toBe(
      'leadership now belongs to node two',
    );
    expect(leadership?.held).toBe(false);
  });

  it('stays in doubt when the wall clock is set back while a renewal is under way', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const leadership = await rig.acquire(one);
    await rig.pass(500);
    const update = one.client.update.bind(one.client);
    const updates = vi.spyOn(one.client, 'update').mockRejectedValue(new Error('timeout'));
    updates.mockImplementationOnce((...call) =>
      update(...call).finally(() => (one.faults.wallOffsetMs -= 5000)),
    );
    await rig.pass(times.beatMs * 2);
    expect(leadership?.held).toBe(false);
  });

  it('does not begin a leadership that was requested in a term that has since ended', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const create = one.client.create.bind(one.client);
    vi.spyOn(one.client, 'create').mockImplementationOnce(async (key, value) => {
      const revision = await create(key, value);
      rig.bucket.write('members.one', undefined);
      await new Promise<void>((resolve) => one.clock.after(times.leaseMs * 2, resolve));
      return revision;
    });
    expect(await rig.acquire(one)).toBeUndefined();
  });
});

describe('a member that gets no watch updates and relies on reads alone', () => {
  async function deaf(): Promise<{
    rig: Rig;
    one: Member;
    two: Member;
    leadership: AcquiredLeadership | undefined;
  }> {
    const rig = new Rig();
    // A node needs its first watch to lead. Each of these ends without having shown a member.
    const firstWatch = Object.assign([{ key: 'other', isUpdate: true }], { stop: vi.fn() }) as never;
    vi.spyOn(SimulatedBucketClient.prototype, 'watch')
      .mockRejectedValue(new Error('timeout'))
      .mockResolvedValueOnce(firstWatch)
      .mockResolvedValueOnce(firstWatch);
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    return { rig, one, two, leadership: await rig.acquire(one) };
  }

  it("ends a silent leader's lease before it takes over", async () => {
    const { rig, one, two, leadership } = await deaf();
    one.clock.pause();
    await rig.acquireInTime(two);
    one.clock.resume(false);
    await rig.pass(times.leaseMs);
    expect(leadership?.held).toBe(false);
  });

  it.each([
    ['an old heartbeat', (heartbeat: KvEntry) => heartbeat],
    [
      'the end of an earlier term',
      (heartbeat: KvEntry): KvEntry => ({ ...heartbeat, operation: 'DEL', revision: 1 }),
    ],
  ])('does not take over from a live leader for which a server keeps showing %s', async (_what, shown) => {
    const { rig, two, leadership } = await deaf();
    await rig.pass(times.beatMs * 2);
    const get = two.client.get.bind(two.client);
    const old = shown((await rig.finish(get('members.one')))!);
    two.client.get = (key) => (key === 'members.one' ? Promise.resolve(old) : get(key));
    for (let ms = 0; ms < times.leaseMs * 3; ms += 50) {
      await rig.pass(50);
      expect(await rig.acquire(two)).toBeUndefined();
    }
    expect(leadership?.held).toBe(true);
  });
});
