import { describe, expect, it, vi } from 'vitest';
import { silentLog } from '../../base/log.js';
import { randomFrom } from '../../../test/support/random.js';
import { SimulatedBucket, SimulatedBucketClient } from '../../../test/support/simulated-bucket.js';
import { ProcessClock, SimulatedTime, type ClockFaults } from '../../../test/support/simulated-time.js';
import type { Claim, Coordinator } from '../contract.js';
import { claimKey } from './bucket.js';
import { startCoordinator } from './coordinator.js';

const times = { leaseMs: 1000, beatMs: 200 };

/** Members on machines of their own. */
class Rig {
  readonly time = new SimulatedTime();
  readonly bucket = new SimulatedBucket();

  async member(id: string, faults: ClockFaults = { wallOffsetMs: 0, rate: 1 }): Promise<Member> {
    const clock = new ProcessClock(this.time, faults);
    const parts = { time: this.time, own: clock, random: randomFrom(1) };
    const client = new SimulatedBucketClient(this.bucket, parts);
    const { monotonicMs } = clock;
    const coordinator = await this.finish(
      startCoordinator(client.access, { id, times, clock, monotonicMs, log: silentLog }),
    );
    return { clock, client, coordinator, faults };
  }

  async finish<T>(work: Promise<T>): Promise<T> {
    const state = { isDone: false };
    const watched = work.finally(() => (state.isDone = true));
    watched.catch(() => undefined);
    while (!state.isDone) await this.pass(1);
    return watched;
  }

  async pass(ms: number): Promise<void> {
    const until = this.time.now + ms;
    do await new Promise((resolve) => setImmediate(resolve));
    while (this.time.step(until));
  }

  async claim({ coordinator }: Member): Promise<Claim | undefined> {
    return this.finish(coordinator.claim('p'));
  }

  /** As soon as it can be had. */
  async claimInTime(member: Member): Promise<Claim> {
    for (;;) {
      const claim = await this.claim(member);
      if (claim !== undefined) return claim;
      await this.pass(20);
    }
  }
}

interface Member {
  readonly clock: ProcessClock;
  readonly client: SimulatedBucketClient;
  readonly coordinator: Coordinator;
  readonly faults: ClockFaults;
}

describe('a held claim', () => {
  it('is renewed for as long as NATS answers', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const claim = await rig.claim(one);
    for (let i = 0; i < 50; i++) {
      await rig.pass(100);
      expect(claim?.held).toBe(true);
    }
  });

  it.each([
    ['was paused', false],
    ['slept with its machine, whose clock stood still meanwhile', true],
  ])('is not held by an owner that %s, before anything else of it runs', async (_what, asleep) => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.claim(one);
    await rig.pass(300);
    one.clock.pause();
    const second = await rig.claimInTime(two);
    expect(second.held).toBe(true);
    one.clock.resume(asleep);
    expect(first?.held).toBe(false);
    await rig.pass(500);
    expect(await first?.lost).toEqual(expect.any(String));
    expect(second.held).toBe(true);
  });

  it('is not held while the wall clock stands beyond its end, and is again after the next renewal', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const claim = await rig.claim(one);
    one.faults.wallOffsetMs += 5000;
    expect(claim?.held).toBe(false);
    await rig.pass(300);
    expect(claim?.held).toBe(true);
  });

  it('is not held again by an owner that slept when its wall clock is set back', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.claim(one);
    await rig.pass(300);
    one.clock.pause();
    await rig.claimInTime(two);
    one.clock.resume(true);
    expect(first?.held).toBe(false);
    one.faults.wallOffsetMs -= 5000;
    expect(first?.held).toBe(false);
  });

  it('is in doubt from the moment its wall clock is set back, as no sleep would show then, until the next renewal', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const first = await rig.claim(one);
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
    await rig.claimInTime(two);
    one.clock.resume(true);
    expect(first?.held).toBe(false);
  });

  it('ends before another may begin, whatever the speed of the two clocks and whenever NATS falls silent', async () => {
    for (const rate of [0.97, 1, 1.03]) {
      for (let at = 0; at < 400; at += 40) {
        const rig = new Rig();
        const [one, two] = [await rig.member('one', { wallOffsetMs: 0, rate }), await rig.member('two')];
        const first = await rig.claim(one);
        await rig.pass(300 + at);
        one.client.isSevered = true;
        const second = await rig.claimInTime(two);
        expect(second.epoch).toBeGreaterThan(first?.epoch ?? 0);
        expect(first?.held).toBe(false);
      }
    }
  });

  it('given back, is told to those who wait', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    let told = 0;
    two.coordinator.watchClaims(() => told++);
    await rig.pass(500);
    expect(told).toBe(0);
    await rig.finish(claim?.release() ?? Promise.resolve());
    await rig.pass(20);
    expect(told).toBe(1);
    expect(await rig.claim(two)).toBeDefined();
  });
});

describe('the lease of a member', () => {
  it('is one write a beat, however many claims it has', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const claims = await rig.finish(
      Promise.all(Array.from({ length: 8 }, (_, i) => one.coordinator.claim(`p${i}`))),
    );
    let writes = 0;
    rig.bucket.watchers.add(() => writes++);
    await rig.pass(times.beatMs * 10);
    expect(writes).toBeLessThanOrEqual(10);
    expect(claims.map((claim) => claim?.held)).toEqual(Array(8).fill(true));
  });

  it('outlasts an election of the bucket: in doubt meanwhile, and held again at once, with nobody else to have it', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    let told = 0;
    one.coordinator.watchClaims(() => told++);
    await rig.pass(500);
    rig.bucket.hasNoLeader = true;
    await rig.pass(times.leaseMs * 4.5);
    expect([claim?.held, told]).toEqual([false, 0]);
    rig.bucket.hasNoLeader = false;
    for (let i = 0; i < 10; i++) {
      await rig.pass(times.beatMs / 2);
      expect(two.coordinator.members()).toHaveLength(2);
      expect(await rig.claim(two).catch(() => undefined)).toBeUndefined();
    }
    expect([claim?.held, told, one.client.serversLeft]).toEqual([true, 1, 0]);
  });

  it.each([
    ['no server answers', 3.5, (_: Rig, one: Member) => (one.client.isSevered = true)],
    ['the bucket stays without a leader', 7, (rig: Rig) => (rig.bucket.hasNoLeader = true)],
  ])('is given up when %s, and its claims are free once it goes on', async (_when, leases, strike) => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    const lost: string[] = [];
    void claim?.lost.then((reason) => lost.push(reason));
    two.clock.pause();
    strike(rig, one);
    await rig.pass(times.leaseMs * leases);
    expect(lost).toEqual([expect.stringContaining('ran out')]);
    if (rig.bucket.hasNoLeader) expect(one.client.serversLeft).toBe(1);
    one.client.isSevered = rig.bucket.hasNoLeader = false;
    two.clock.resume(false);
    await rig.pass(times.leaseMs);
    expect(await rig.finish(two.coordinator.owner('p'))).toBeUndefined();
    expect((await rig.claim(two))?.epoch).toBe(2);
    expect(claim?.held).toBe(false);
  });

  it('is kept by leaving a server that has fallen silent, before the others end it', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    await rig.pass(500);
    one.client.isSevered = true;
    for (let ms = 0; ms < times.leaseMs * 2; ms += 10) {
      await rig.pass(10);
      if (one.client.serversLeft > 0) one.client.isSevered = false;
    }
    expect([claim?.held, one.client.serversLeft]).toEqual([true, 1]);
    expect(await rig.claim(two)).toBeUndefined();
  });

  it('is not renewed by one that was taken for gone, which comes back without its claims', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    one.client.isSevered = true;
    await rig.pass(times.leaseMs * 1.5);
    expect(two.coordinator.members()).toEqual([{ id: 'two' }]);
    one.client.isSevered = false;
    await rig.pass(times.leaseMs);
    expect(claim?.held).toBe(false);
    expect(two.coordinator.members()).toHaveLength(2);
    expect((await rig.claim(two))?.epoch).toBe(2);
  });

  it('that is given up early frees its claims no sooner than it would have run out: grants under it may last', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const claim = await rig.claim(one);
    await rig.pass(500);
    const promisedUntil = rig.time.now + (claim?.leaseLeftMs ?? 0);
    // A renewal whose answer was lost, and then a server that is behind.
    rig.bucket.write('members.one', JSON.stringify({ term: 1 }));
    vi.spyOn(one.client, 'get').mockResolvedValueOnce(null);
    await rig.claimInTime(two);
    expect(claim?.held).toBe(false);
    expect(rig.time.now).toBeGreaterThan(promisedUntil);
  });

  it('is not ended on the word of a server that is behind, and has not heard of the member', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const claim = await rig.claim(one);
    const two = await rig.member('two');
    await rig.pass(20);
    rig.bucket.watchers.clear();
    await rig.pass(times.beatMs * 3);
    const get = two.client.get.bind(two.client);
    two.client.get = (key) => (key === 'members.one' ? Promise.resolve(null) : get(key));
    expect(await rig.claim(two)).toBeUndefined();
    expect(claim?.held).toBe(true);
  });

  it('does not keep a claim whose answer was lost, nor one whose release was', async () => {
    const rig = new Rig();
    const [one, two] = [await rig.member('one'), await rig.member('two')];
    const create = one.client.create.bind(one.client);
    one.client.create = (key, value) => create(key, value).then(() => Promise.reject(new Error('timeout')));
    await expect(rig.claim(one)).rejects.toMatchObject({ kind: 'unavailable' });
    await rig.pass(times.beatMs * 2);
    const claim = await rig.claim(two);
    expect(claim?.epoch).toBe(2);
    await rig.pass(20);
    two.client.isSevered = true;
    await rig.finish(claim?.release() ?? Promise.resolve());
    two.client.isSevered = false;
    await rig.pass(times.beatMs * 2);
    expect((await rig.claim(one))?.epoch).toBe(3);
  });

  it('does not begin a claim behind which NATS 2.9 let in another', async () => {
    const rig = new Rig();
    const one = await rig.member('one');
    const create = one.client.create.bind(one.client);
    one.client.create = (key, value) =>
      create(key, value).finally(() =>
        rig.bucket.write(key, JSON.stringify({ owner: 'two', term: 1, epoch: 1 })),
      );
    expect(await rig.claim(one)).toBeUndefined();
  });

  it('does not hold a claim that the bucket gives to another, as NATS 2.9 may beside a renewal', async () => {
    const rig = new Rig();
    const claim = await rig.claim(await rig.member('one'));
    rig.bucket.write(claimKey('p'), JSON.stringify({ owner: 'two', term: 1, epoch: 2 }));
    expect(await rig.finish(claim?.lost ?? Promise.resolve(''))).toBe('the claim belongs to member two');
    expect(claim?.held).toBe(false);
  });
});

describe('a member that sees nothing of the others', () => {
  it('takes none of them for gone, until it sees again and one is', async () => {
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

  it('forgets one of whom nothing is left in the bucket by then', async () => {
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
