import { describe, expect, it } from 'vitest';
import { Rig, times, type Member } from '../../../test/support/cluster/coordinator-rig.js';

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

describe.each([2, -2])(
  'a member whose news come from a replica with revisions that are off by %i',
  (shift) => {
    async function shifted(rig: Rig): Promise<Member> {
      const member = await rig.member('shifted');
      member.client.newsShift = shift;
      await rig.pass(times.leaseMs);
      return member;
    }

    it('keeps what it has claimed', async () => {
      const rig = new Rig();
      const member = await shifted(rig);
      const claim = await rig.claim(member);
      // It watches anew then, and hears of its own claim.
      member.client.isSevered = true;
      await rig.pass(times.leaseMs);
      member.client.isSevered = false;
      await rig.pass(times.leaseMs);
      expect(claim?.held).toBe(true);
    });

    it('finds out that another is gone', async () => {
      const rig = new Rig();
      const other = await rig.member('other');
      const { coordinator } = await shifted(rig);
      expect(coordinator.members()).toHaveLength(2);
      other.client.isSevered = true;
      await rig.pass(times.leaseMs * 3);
      expect(coordinator.members()).toEqual([{ id: 'shifted' }]);
    });

    it('gives back a claim whose release was lost', async () => {
      const rig = new Rig();
      const [other, member] = [await rig.member('other'), await shifted(rig)];
      const claim = await rig.claim(member);
      await rig.pass(times.beatMs);
      member.client.lost = 1;
      const released = claim?.release() ?? Promise.resolve();
      member.client.lost = 0;
      await rig.finish(released);
      await rig.pass(times.leaseMs);
      expect(await rig.claim(other)).toBeDefined();
    });
  },
);
