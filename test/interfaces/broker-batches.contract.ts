import { beforeEach, describe, expect, it } from 'vitest';
import type { NewBatch } from '../../src/core/batch-types.ts';
import {
  BATCH_LOG as channel,
  batchOf,
  COMMAS,
  committedRecords,
  createBatchLog,
  readAll,
} from '../support/core/batches.ts';
import { on, text, type Fixture } from './broker-fixture.ts';

export function batchesContract(f: Fixture): void {
  describe('batch logs', () => {
    const append = (records: string, more?: Partial<NewBatch>) =>
      f.broker.batches.append(batchOf(records, more));
    const crash = async (): Promise<void> => {
      f.broker = await f.harness.crash();
      f.broker.registerTranslator('commas', COMMAS);
    };
    beforeEach(() => createBatchLog(f.broker));

    it('gives each record an offset, also those that other protocols append', async () => {
      expect(await append('a,b')).toMatchObject({ outcome: 'stored', offset: 0 });
      const tags = new Map([['k', 'v']]);
      expect(await f.broker.append([{ channel, body: Buffer.from('c'), tags }])).toMatchObject([
        { sequence: 3 },
      ]);
      expect(await append('d')).toMatchObject({ offset: 3 });
      await crash();
      expect(await committedRecords(f.broker)).toEqual(['0:a', '1:b', '2:c', '3:d']);
      const page = await readAll(f.broker, 1);
      expect(page).toMatchObject({ offsets: { start: 0, stable: 4, end: 4 }, next: 4 });
      expect(page.batches.map(({ offset, message }) => [offset, message?.tags])).toEqual([
        [0, undefined],
        [2, [['k', 'v']]],
        [3, undefined],
      ]);
    });

    it('returns a batch that is too large only when asked for at least one', async () => {
      await append('a,b');
      await append('c');
      const request = { channel, offset: 0, maxBytes: 1, committedOnly: false };
      expect(await f.broker.batches.read({ ...request, atLeastOne: false })).toMatchObject({
        batches: [],
        next: 0,
      });
      expect(await f.broker.batches.read({ ...request, atLeastOne: true })).toMatchObject({
        batches: [{}],
        next: 2,
      });
    });

    it("stores a producer's batches once and in order, also after a crash", async () => {
      const producer = { producerId: 2 ** 52, producerEpoch: 1 };
      const outcomes = await Promise.all([append('a,b', producer), append('a,b', producer)]);
      expect(outcomes).toMatchObject([{ outcome: 'stored' }, { outcome: 'duplicate', offset: 0 }]);
      await crash();
      expect(await append('a,b', producer)).toMatchObject({ outcome: 'duplicate', offset: 0 });
      expect(await append('x', { ...producer, firstSequence: 3 })).toEqual({ outcome: 'out-of-order' });
      expect(await append('x', { ...producer, producerEpoch: 0 })).toEqual({ outcome: 'stale-epoch' });
      expect(await append('c', { ...producer, firstSequence: 2 })).toMatchObject({ offset: 2 });
      expect(await append('d', { ...producer, producerEpoch: 2 })).toMatchObject({ offset: 3 });
    });

    it('lets a sequence wrap', async () => {
      await append('a,b', { producerId: 1, firstSequence: 2 ** 31 - 1 });
      expect(await append('c', { producerId: 1, firstSequence: 1 })).toMatchObject({ outcome: 'stored' });
    });

    it('shows a transaction to other protocols only once it is committed', async () => {
      const subscription = f.broker.subscribe({ channel, start: { from: 'first' } });
      const reading = subscription.next(10);
      await append('aborted', { kind: 'transactional', producerId: 1 });
      await append('kept', { kind: 'transactional', producerId: 2 });
      expect(await append('x', { producerId: 1, firstSequence: 1 })).toEqual({ outcome: 'transaction-open' });
      const wrongStart = { kind: 'abort', producerId: 1, transactionStart: 1 } as const;
      expect(await append('', wrongStart)).toEqual({ outcome: 'no-transaction' });
      await append('', { kind: 'abort', producerId: 1 });
      expect((await readAll(f.broker, 0, true)).offsets).toEqual({ start: 0, stable: 1, end: 3 });
      await append('', { kind: 'commit', producerId: 2 });
      expect((await reading).map(text)).toEqual(['kept']);
      subscription.close();
      expect((await readAll(f.broker, 0, true)).aborted).toEqual([
        { producerId: 1, firstOffset: 0, markerOffset: 2 },
      ]);
    });

    it('ends a wait on several logs at the first record, on a signal and at its time', async () => {
      const others = ['one', 'two', 'three'].map(on);
      for (const other of others) await createBatchLog(f.broker, other);
      const positions = [...others, channel].map((one) => ({ channel: one, offset: 0 }));
      const request = { positions, committedOnly: false, waitMs: 500 };
      const over = new AbortController();
      const ended: string[] = [];
      const aborted = f.broker.batches
        .wait({ ...request, signal: over.signal })
        .then(() => ended.push('signal'));
      const woken = f.broker.batches.wait(request).then(() => ended.push('record'));
      const timed = f.broker.batches
        .wait({ ...request, positions: positions.slice(0, 1) })
        .then(() => ended.push('time'));
      over.abort();
      await aborted;
      await append('a');
      await woken;
      await f.broker.batches.describe({ channel: on('one') });
      expect(ended).toEqual(['signal', 'record']);
      f.harness.clock.advance(500);
      await timed;
    });

    it("finds batches by their records' timestamps, which are in no order", async () => {
      for (const maxTime of [20, 10, 40, 30]) await append('a,b', { maxTime });
      const find = (time: number | 'latest', offset = 0) =>
        f.broker.batches.findTime({ channel, offset, time });
      expect([
        await find(5),
        await find(25),
        await find(25, 6),
        await find('latest'),
        await find(41),
      ]).toEqual([1, 5, 7, 5, undefined]);
    });

    it('measures a run of batches within its bounds', async () => {
      await append('a,b');
      const storedBy = f.harness.clock.now();
      f.harness.clock.advance(10);
      await append('c');
      await append('d', { kind: 'transactional', producerId: 1 });
      const measure = (more: object) =>
        f.broker.batches.measure({ channel, offset: 0, committedOnly: false, ...more });
      const { bytes } = await f.broker.batches.describe({ channel });
      expect(await measure({})).toMatchObject({
        end: 4,
        bytes,
        firstStoredAt: storedBy,
        lastStoredAt: storedBy + 10,
      });
      expect(await measure({ offset: 4 })).toMatchObject({ end: 4, bytes: 0 });
      const bounded = await Promise.all(
        [{ committedOnly: true }, { storedBy }, { maxBytes: bytes - 1 }].map(measure),
      );
      expect(bounded.map(({ end }) => end)).toEqual([3, 2, 3]);
    });

    it('keeps offsets through a trim, a rewrite and a crash', async () => {
      for (const records of ['a,b', 'c', 'd,e', 'f']) await append(records);
      expect(await f.broker.batches.trim({ channel, before: 1 })).toEqual({ start: 1, stable: 6, end: 6 });
      const { logId, batches } = await readAll(f.broker, 1);
      const replace = [{ ...batches[2]!, body: Buffer.from(',e') }];
      await expect(
        f.broker.batches.rewrite({ channel, logId: logId + 1, remove: [], replace }),
      ).rejects.toThrow(/created again/);
      await f.broker.batches.rewrite({ channel, logId, remove: [2, 5], replace });
      await crash();
      expect(await append('g')).toMatchObject({ offset: 6, startOffset: 1 });
      expect(await committedRecords(f.broker)).toEqual(['1:b', '4:e', '6:g']);
    });

    it('refuses a log without batches and a header out of range', async () => {
      await f.broker.change([{ do: 'create-log', channel: on('plain') }]);
      await expect(append('a', { channel: on('plain') })).rejects.toMatchObject({ kind: 'not-found' });
      await expect(append('a', { count: 0 })).rejects.toMatchObject({ kind: 'invalid-argument' });
    });
  });
}
