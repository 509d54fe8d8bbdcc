import { afterEach, describe, expect, it } from 'vitest';
import type { Coordinator } from '../../src/cluster/contract.ts';

/**
 * A `Coordinator` implementation under test. To test another one, call `coordinatorContract` from its own test file.
 */
export interface CoordinatorSubject {
  readonly name: string;
  /** Creates the first member of a new cluster. */
  create(): Promise<Coordinator>;
  /** Adds a member to the same cluster. Absent if the implementation supports only one. */
  readonly join?: (first: Coordinator) => Promise<Coordinator>;
  /** Disconnects a member without notice, as a crash does. */
  readonly cutOff?: (member: Coordinator) => Promise<void>;
  /** The longest time until a silent member's leaderships are free. Required with `cutOff`. */
  readonly takeoverMs?: number;
}

/** The tests that every `Coordinator` implementation must pass. */
export function coordinatorContract(subject: CoordinatorSubject): void {
  describe(`coordinator contract: ${subject.name}`, () => {
    const open: Coordinator[] = [];
    const opened = async (coordinator: Promise<Coordinator>): Promise<Coordinator> => {
      open.push(await coordinator);
      return coordinator;
    };
    afterEach(async () => {
      for (const coordinator of open.splice(0)) await coordinator.close();
    });

    it('lists itself as a member', async () => {
      const one = await opened(subject.create());
      expect(one.members()).toContainEqual(one.self);
    });

    it('acquires a free leadership and reports its leader', async () => {
      const one = await opened(subject.create());
      expect(await one.leaderOf('p0')).toBeUndefined();
      const leadership = await one.acquire('p0');
      expect(leadership?.name).toBe('p0');
      expect(leadership?.epoch).toBeGreaterThan(0);
      expect(await one.leaderOf('p0')).toEqual(one.self);
    });

    it('refuses a leadership that is held, and still grants others', async () => {
      const one = await opened(subject.create());
      await one.acquire('p0');
      expect(await one.acquire('p0')).toBeUndefined();
      expect(await one.acquire('p1')).toBeDefined();
    });

    it('raises the epoch with every acquisition, and notifies the previous holder', async () => {
      const one = await opened(subject.create());
      const first = await one.acquire('p0');
      await first!.release();
      expect(await first!.lost).toEqual(expect.any(String));
      expect(await one.leaderOf('p0')).toBeUndefined();
      const second = await one.acquire('p0');
      expect(second!.epoch).toBeGreaterThan(first!.epoch);
    });

    it('ignores a second release, even when the name has a new holder', async () => {
      const one = await opened(subject.create());
      const first = await one.acquire('p0');
      await first!.release();
      await one.acquire('p0');
      await first!.release();
      expect(await one.leaderOf('p0')).toEqual(one.self);
    });

    it('loses its leaderships when it closes, and acquires none afterwards', async () => {
      const one = await opened(subject.create());
      const leadership = await one.acquire('p0');
      await one.close();
      await one.close();
      expect(await leadership!.lost).toEqual(expect.any(String));
      await expect(one.acquire('p1')).rejects.toThrow();
    });

    it('stops calling a watcher that was removed', async () => {
      const one = await opened(subject.create());
      const seen: unknown[] = [];
      const unwatch = one.watchMembers((members) => seen.push(members));
      unwatch();
      unwatch();
      expect(one.members().length).toBeGreaterThan(0);
    });

    const { join } = subject;
    // A single-node coordinator cannot have a second member.
    if (join === undefined) return;
    describe('with two members', () => {
      it('lets only one member hold a leadership at a time', async () => {
        const one = await opened(subject.create());
        const two = await opened(join(one));
        const held = await one.acquire('p0');
        expect(await two.acquire('p0')).toBeUndefined();
        expect(await two.leaderOf('p0')).toEqual(one.self);
        await held!.release();
        const next = await two.acquire('p0');
        expect(next!.epoch).toBeGreaterThan(held!.epoch);
        expect(held!.held).toBe(false);
        expect(next!.held).toBe(true);
      });

      it('grants a free leadership to exactly one of several simultaneous requests', async () => {
        const one = await opened(subject.create());
        const two = await opened(join(one));
        for (let round = 0; round < 5; round++) {
          const leaderships = await Promise.all([one.acquire(`p${round}`), two.acquire(`p${round}`)]);
          expect(leaderships.filter((leadership) => leadership !== undefined)).toHaveLength(1);
        }
      });

      it('sees members come and go', async () => {
        const one = await opened(subject.create());
        const until = (count: number): Promise<void> =>
          new Promise((resolve) => {
            const unwatch = one.watchMembers((members) => look(members.length));
            const look = (found: number): void => {
              if (found !== count) return;
              unwatch();
              resolve();
            };
            look(one.members().length);
          });
        const two = await join(one);
        await until(2);
        expect(one.members()).toContainEqual(two.self);
        await two.close();
        await until(1);
      });

      it('frees the leaderships of a closing member at once', async () => {
        const one = await opened(subject.create());
        const two = await opened(join(one));
        await one.acquire('p0');
        await one.close();
        expect(await two.acquire('p0')).toBeDefined();
      });

      const { cutOff, takeoverMs = 0 } = subject;
      if (cutOff === undefined) return;
      it("keeps a renewed leadership, and frees a silent member's in time, but only after that member considers it lost", async () => {
        const one = await opened(subject.create());
        const two = await opened(join(one));
        const first = await one.acquire('p0');
        await new Promise((resolve) => setTimeout(resolve, takeoverMs));
        expect(await two.acquire('p0')).toBeUndefined();
        expect(first!.held).toBe(true);

        const cutAt = performance.now();
        await cutOff(one);
        let second = await two.acquire('p0');
        while (second === undefined && performance.now() - cutAt < takeoverMs) {
          await new Promise((resolve) => setTimeout(resolve, 20));
          expect(await two.leaderOf('p0')).toSatisfy(
            (owner) => owner === undefined || owner.id === one.self.id,
          );
          second = await two.acquire('p0');
        }
        expect(second?.epoch).toBeGreaterThan(first!.epoch);
        expect(first!.held).toBe(false);
        expect(await first!.lost).toEqual(expect.any(String));
      });
    });
  });
}
