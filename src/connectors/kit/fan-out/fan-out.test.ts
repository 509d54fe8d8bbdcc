import { describe, expect, it } from 'vitest';
import { message, named, Partitions } from '../../../../test/support/core/peer-brokers.ts';
import { MemoryAccount } from '../../../base/memory/account.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { QueueSettings } from '../../../core/queue-types.ts';
import type { SendOptions } from '../../../core/send-types.ts';
import { StorageQuotas } from '../../../core/storage-quotas/storage-quotas.ts';
import { WORKER_MOVE } from '../delivery/move.ts';
import { storeFanOut } from './fan-out.ts';
import { PART_WAIT } from './part-writer.ts';
import { ENTRY_MAX, type PlannedCopy } from './parts.ts';

const FULL = { maxLength: 1, overflow: 'reject' } as const;

/** A source and three targets. The quota covers the last. Each copy claims so many bytes that it needs an entry of its own. */
async function open(last: Partial<QueueSettings> = {}, lastPartition = 1) {
  const quota = { name: 'team', bytesMax: 1000, usedBytes: 0, covers: (name: string) => name === 'c' };
  const parts = { namesOf: (name: string) => [name], baseOf: named, onRefusal: () => undefined };
  const partitions = await Partitions.open({ storageQuotas: () => new StorageQuotas([quota], parts) });
  for (const name of ['source', 'a', 'b']) await partitions.queue(name, 1);
  await partitions.queue('c', lastPartition, last);
  const broker = partitions.at(1);
  await broker.send([message('source', 'new')], { form: 'send' });
  const acks = await partitions.take('source');
  const { clock } = partitions;
  const memory = new MemoryAccount(clock);
  const copies = ['a', 'b', 'c'].map((name) => ({
    channel: named(name),
    bodyBytes: 3,
    otherBytes: ENTRY_MAX.bytes / 2,
    isShared: false,
  }));
  /** `onBuild` runs before each part. */
  async function store(
    options: SendOptions,
    onBuild: (channel: string) => unknown = () => undefined,
    passMs = 0,
  ) {
    function* build(part: readonly PlannedCopy[]) {
      yield;
      for (const { channel } of part) onBuild(channel);
      return part.map(({ channel }) => message(channel, 'new'));
    }
    const state = { isSettled: false };
    const stored = storeFanOut({ memory, clock }, broker, { copies, build, options });
    void Promise.allSettled([stored]).then(() => (state.isSettled = true));
    while (!state.isSettled) await partitions.pass(passMs);
    return stored;
  }
  const counts = (): unknown[] =>
    ['a', 'b', 'c'].map(
      (name) => partitions.at(name === 'c' ? lastPartition : 1).queueStats(named(name))?.ready,
    );
  const isHeld = (): boolean => broker.queueStats(named('source'))?.inFlight === 1;
  const { faults } = partitions.leader(1).journal;
  return { partitions, broker, quota, memory, faults, acks, store, counts, isHeld };
}

describe.each([1, 2])('a fan-out of several entries, whose last queue is in partition %i', (partition) => {
  it.each(['send', 'move'])(
    'stores and builds nothing as a %s if a quota refuses its last queue',
    async (form) => {
      const { quota, acks, store, counts, isHeld, memory } = await open({}, partition);
      quota.usedBytes = quota.bytesMax;
      const built: string[] = [];
      const options =
        form === 'move' ? { ...WORKER_MOVE, acks } : ({ form: 'send', together: true } as const);
      await expect(store(options, (one) => built.push(one))).rejects.toMatchObject({
        errorCode: 'storage-quota',
      });
      expect([counts(), built, isHeld(), memory.requests.heldBytes]).toEqual([[0, 0, 0], [], true, 0]);
    },
  );

  it('finishes although the quota and the disk fill after its first part, and removes its source last', async () => {
    const { quota, faults, acks, store, counts, isHeld, memory } = await open({}, partition);
    const seen: unknown[] = [];
    await store({ ...WORKER_MOVE, acks }, (channel) => {
      seen.push([isHeld(), memory.requests.heldBytes > 0]);
      if (channel !== 'b') return;
      quota.usedBytes = 3 * quota.bytesMax;
      Object.assign(faults, { lowSpace: true, moveRoomBytes: 1000 });
    });
    expect(seen).toEqual(Array.from({ length: 3 }, () => [true, true]));
    expect([counts(), isHeld(), memory.requests.heldBytes]).toEqual([[1, 1, 1], false, 0]);
  });
});

describe('a fan-out of several entries', () => {
  it('stores nothing during an alarm', async () => {
    const { faults, store, counts } = await open();
    Object.assign(faults, { lowSpace: true, moveRoomBytes: Infinity });
    await expect(store({ form: 'send' })).rejects.toMatchObject({ errorCode: 'not-admitted' });
    expect(counts()).toEqual([0, 0, 0]);
  });

  it('is refused by a full queue as one entry would be', async () => {
    const { broker, acks, store, counts, isHeld } = await open(FULL);
    await broker.send([message('c', 'old')], { form: 'send' });
    expect((await store({ ...WORKER_MOVE, acks })).map(({ ok }) => ok)).toEqual([false, false, false]);
    await expect(
      store({ form: 'queue-transfer', acks, allOrNothing: false, mayDrop: [] }),
    ).rejects.toMatchObject({ errorCode: 'no-room' });
    expect([counts(), isHeld()]).toEqual([[0, 0, 1], true]);
    expect((await store({ form: 'send' })).map(({ ok }) => ok)).toEqual([true, true, false]);
  });

  it('finishes a move whose last queue fills meanwhile', async () => {
    const { broker, acks, store, counts, isHeld } = await open(FULL);
    await store(
      { ...WORKER_MOVE, acks },
      (channel) => channel === 'b' && broker.send([message('c', 'old')], { form: 'send' }),
    );
    expect([counts(), isHeld()]).toEqual([[1, 1, 2], false]);
  });

  it('finishes a move whose last queue is deleted meanwhile, and then refuses the next', async () => {
    const { partitions, broker, acks, store, counts, isHeld } = await open();
    const outcomes = await store({ ...WORKER_MOVE, acks }, (channel) => {
      if (channel !== 'b') return;
      partitions.queues.delete(named('c'));
      void broker.change([{ do: 'delete-queue', channel: named('c') }]);
    });
    expect(outcomes).toMatchObject([{ ok: true }, { ok: true }, { error: { kind: 'not-found' } }]);
    expect((await store({ form: 'send', allOrNothing: true })).map(({ ok }) => ok)).toEqual([
      false,
      false,
      false,
    ]);
    expect([counts(), isHeld()]).toEqual([[1, 1, undefined], false]);
  });

  it.each([
    [1000, [1, 1, 1], undefined],
    [2 * PART_WAIT.msMax, [1, 0, 0], 'outcome-unknown'],
  ])('waits for a disk that has no room for %i ms', async (ms, expected, errorCode) => {
    const { partitions, faults, store, counts } = await open();
    const fillDisk = (channel: string): void => {
      if (channel !== 'b') return;
      Object.assign(faults, { lowSpace: true, moveRoomBytes: 0 });
      partitions.clock.after(ms, () => (faults.lowSpace = false));
    };
    const code = await store({ form: 'send' }, fillDisk, PART_WAIT.retryMs).then(
      () => undefined,
      (error: unknown) => BrokerError.from(error).errorCode,
    );
    expect([counts(), code]).toEqual([expected, errorCode]);
  });
});
