import { describe, expect, it } from 'vitest';
import type { AcquiredLock, AcquireRequest, GroupLock } from '../../src/core/lock-types.ts';
import type { QueueSettings } from '../../src/core/queue-types.ts';
import { everything } from './broker-commits.contract.ts';
import { message, on, queue, text, type Fixture } from './broker-fixture.ts';

const LOST = { kind: 'lease-lost' };
const group = (id: string) => on(`${queue}.g.${id}`);

export function locksContract(f: Fixture): void {
  const create = (settings: Partial<QueueSettings> = {}) =>
    f.create(queue, { subChannelMarks: ['.g.'], ...settings });
  /** The first letter of a body names its group. */
  const send = (...bodies: string[]) =>
    f.broker.send(
      bodies.map((body) => message(body, { channel: group(body[0]!) })),
      { form: 'send' },
    );
  const acquire = (more: Partial<AcquireRequest> = {}) =>
    f.broker.groupLocks.acquire({ channel: queue, lockMs: 1000, waitMs: 0, ...more });
  const lockOf = async (id: string): Promise<AcquiredLock> => (await acquire({ group: group(id) }))!;
  const counts = async (lock: GroupLock): Promise<string[]> =>
    (await f.receive({ lock })).map((one) => `${text(one)} ${one.receiveCount}`);

  describe('group locks', () => {
    it.each([0, 60_000])(
      'gives a group to one holder, in order and many at a time (dedup: %d)',
      async (dedupWindowMs) => {
        await create({ dedupWindowMs });
        await send('a1', 'a2', 'a3', 'b1');
        const lock = (await acquire())!;
        expect(lock).toMatchObject({ queue, group: group('a'), endsAt: f.harness.clock.now() + 1000 });
        expect(await acquire({ group: group('a') })).toBeUndefined();
        expect((await f.receive()).map(text)).toEqual(['b1']);
        expect([await acquire(), await acquire({ group: group('b') })]).toEqual([undefined, undefined]);
        const [first] = await f.receive({ lock, max: 1 });
        expect(first?.leaseEndsAt).toBe(lock.endsAt);
        expect((await f.receive({ lock, max: 1 })).map(text)).toEqual(['a2']);
        await f.broker.settle({
          tokens: [first!],
          settlement: { kind: 'nack', cause: 'failed', to: 'tail' },
        });
        expect(await counts(lock)).toEqual(['a1 2', 'a3 1']);
      },
    );

    it('returns the messages when the lock ends, and counts their deliveries unless it was released', async () => {
      await create();
      await send('a1', 'a2');
      const first = await lockOf('a');
      const tokens = await f.receive({ lock: first, dispatchMode: { kind: 'lease', leaseMs: 100 } });
      await f.broker.settle({ tokens, settlement: { kind: 'extend', leaseMs: 100 } });
      f.harness.clock.advance(900);
      expect(await f.broker.groupLocks.renew(first, 1000)).toBe(f.harness.clock.now() + 1000);
      f.harness.clock.advance(900);
      expect(await everything(f)).toEqual(['in-flight a1', 'in-flight a2']);
      const waiting = expect(f.receive({ lock: first, waitMs: 5000 })).rejects.toMatchObject(LOST);
      await f.onceArrived(() => f.harness.clock.advance(200));
      await waiting;
      await expect(f.broker.groupLocks.renew(first, 1000)).rejects.toMatchObject(LOST);
      const second = await lockOf('a');
      await f.broker.groupLocks.release(first);
      expect(await counts(second)).toEqual(['a1 2', 'a2 2']);
      await f.broker.groupLocks.release(second);
      const third = await lockOf('a');
      expect(await counts(third)).toEqual(['a1 2', 'a2 2']);
      await f.broker.commit({ sends: [message('a3', { channel: group('a') })] });
      f.broker = await f.harness.crash();
      await expect(f.receive({ lock: third })).rejects.toMatchObject(LOST);
      const count = f.harness.isCluster === true ? 2 : 3;
      expect(await counts(await lockOf('a'))).toEqual([`a1 ${count}`, `a2 ${count}`, 'a3 1']);
    });

    it('serves those who wait for a group or a message, and forgets those who abort', async () => {
      await create();
      const empty = await lockOf('a');
      const abort = new AbortController();
      const aborted = acquire({ waitMs: 500, signal: abort.signal });
      const waiting = [acquire({ waitMs: 500 }), acquire({ waitMs: 500 }), acquire({ waitMs: 500 })];
      const receiving = f.receive({ lock: empty, waitMs: 500 });
      await f.onceArrived(() => abort.abort());
      expect(await aborted).toBeUndefined();
      await send('a1', 'b1');
      expect((await receiving).map(text)).toEqual(['a1']);
      await f.broker.groupLocks.release(empty);
      f.harness.clock.advance(600);
      expect((await Promise.all(waiting)).map((lock) => lock?.group)).toEqual([
        group('b'),
        group('a'),
        undefined,
      ]);
    });

    it('ends the waits and locks of a deleted queue, and deletes its states', async () => {
      await create();
      const lock = await lockOf('a');
      await f.broker.commit({ states: [{ lock, bytes: Buffer.from('x') }] });
      const waits = [acquire({ waitMs: 500 }), f.receive({ lock, waitMs: 500 })].map((wait) =>
        expect(wait).rejects.toMatchObject({ kind: 'not-found' }),
      );
      await f.onceArrived(() => undefined);
      await f.broker.change([{ do: 'delete-queue', channel: queue }]);
      await Promise.all(waits);
      await create();
      await expect(f.broker.groupLocks.stateOf(lock)).rejects.toMatchObject(LOST);
      expect(await f.broker.groupLocks.stateOf(await lockOf('a'))).toBeUndefined();
    });

    it('keeps states beyond messages, locks, purges and restarts, and lists the groups', async () => {
      await create();
      const set = async (id: string, state?: string): Promise<void> => {
        const lock = await lockOf(id);
        await f.broker.commit({
          states: [{ lock, bytes: state === undefined ? undefined : Buffer.from(state) }],
        });
        await f.broker.groupLocks.release(lock);
      };
      for (const id of ['d', 'b', 'c']) await set(id, id);
      await f.broker.checkpoint();
      const stateSetAfter = f.harness.clock.now();
      f.harness.clock.advance(10);
      await set('b', '');
      await set('c');
      await f.broker.purge(queue, { ready: true, delayed: true, inFlight: true });
      await send('a1');
      f.broker = await f.harness.crash();
      const { groupLocks } = f.broker;
      const states = ['b', 'c', 'd'].map(async (id) =>
        (await groupLocks.stateOf(await lockOf(id)))?.toString(),
      );
      expect(await Promise.all(states)).toEqual(['', undefined, 'd']);
      const all = { channel: queue, skip: 0, max: 10 };
      expect(await groupLocks.list(all)).toEqual(['a', 'b', 'd'].map(group));
      expect(await groupLocks.list({ ...all, skip: 1, max: 1 })).toEqual([group('b')]);
      expect(await groupLocks.list({ ...all, stateSetAfter })).toEqual([group('b')]);
      expect(f.broker.stats().messages).toBe(1);
    });

    it('lets a group go on past a parked message, which only the holder of the lock gets', async () => {
      await create();
      await send('a1', 'a2', 'b1');
      const [lock, other] = [await lockOf('a'), await lockOf('b')];
      const [token] = await f.receive({ lock, max: 1 });
      await f.broker.commit({ settlements: [{ token: token!, outcome: 'park' }] });
      const request = {
        channel: queue,
        sequences: [1],
        dispatchMode: { kind: 'lease', leaseMs: 1 },
      } as const;
      await expect(f.broker.receiveParked(request)).rejects.toMatchObject({ kind: 'precondition' });
      await expect(f.broker.receiveParked({ ...request, lock: other })).rejects.toMatchObject({
        kind: 'not-found',
      });
      expect(await f.broker.receiveParked({ ...request, lock })).toMatchObject([
        { leaseEndsAt: lock.endsAt },
      ]);
      await f.broker.groupLocks.release(lock);
      expect(await everything(f, group('a'))).toEqual(['parked delayed a1', 'ready a2']);
      expect((await f.receive()).map(text)).toEqual(['a2']);
    });

    it.each([
      [undefined, ['ready a1', 'ready a2']],
      ['tail', ['ready a2', 'ready a1']],
    ] as const)('places a message that is due in its group by dueTo: %s', async (dueTo, order) => {
      await create({ dueTo });
      await f.broker.send([message('a1', { channel: group('a'), policy: { delayMs: 100 } })], {
        form: 'send',
      });
      await send('a2');
      expect(await everything(f)).toEqual(['delayed a1', 'ready a2']);
      f.harness.clock.advance(200);
      expect([await everything(f), await everything(f, group('a'))]).toEqual([order, order]);
    });

    it('refuses a queue without ordered groups, and a group of another queue', async () => {
      await create();
      await f.create(on('plain'));
      for (const request of [{ channel: on('plain') }, { group: on('plain') }, { group: queue }])
        await expect(acquire(request)).rejects.toMatchObject({ kind: 'invalid-argument' });
    });
  });
}
