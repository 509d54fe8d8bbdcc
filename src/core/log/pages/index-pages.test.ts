import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { BATCH_LOG, batchOf, createBatchLog, readAll } from '../../../../test/support/core/batches.ts';
import { drain, SimulatedStore } from '../../../../test/support/simulated/store.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { CoreLimits } from '../../core-context.ts';
import { exportState, importState } from '../../recovery/portable.ts';
import { IndexPages } from './index-pages.ts';

const LOG = 'log' as ChannelName;
const QUEUE = 'queue' as ChannelName;
const EXTENT_BYTES = 64 << 10;
const SMALL = { indexTailEventsMax: 10, indexPageEvents: 50, indexCacheBytesMax: 0 };

const textsOf = (from: number, end: number): string[] =>
  Array.from({ length: end - from }, (_, i) => `event-${from + i};`);

function append(broker: OpenBroker, texts: readonly string[]): Promise<unknown> {
  return broker.append(
    texts.map((text) => ({ channel: LOG, body: Buffer.from(text) })),
    { createMissing: true },
  );
}

async function read(broker: OpenBroker): Promise<string[]> {
  const events = await broker.readLog({ channel: LOG, fromSequence: 1, max: Infinity });
  const texts = events.map(({ message }) => Buffer.from(message.body).toString());
  expect(texts.join()).toBe(events.map(({ sequence }) => `event-${sequence};`).join());
  return texts;
}

function watchPages() {
  const added = vi.spyOn(IndexPages.prototype, 'add');
  onTestFinished(() => added.mockRestore());
  return added;
}

/** A stopped store with the events 1 to 200, in four pages. */
async function pagedStore(): Promise<SimulatedStore> {
  const store = new SimulatedStore({ extentBytes: EXTENT_BYTES, limits: SMALL });
  const broker = await store.start();
  const added = watchPages();
  await append(broker, textsOf(1, 201));
  await store.pass(2000);
  expect(added).toHaveBeenCalled();
  await broker.close();
  return store;
}

describe('index pages', () => {
  it('are first written when the tails exceed their limit', async () => {
    const store = new SimulatedStore({ extentBytes: EXTENT_BYTES, limits: SMALL });
    const broker = await store.start();
    const added = watchPages();
    const limit = SMALL.indexTailEventsMax;
    await append(broker, textsOf(1, limit + 1));
    await store.pass(2000);
    expect(added).not.toHaveBeenCalled();
    await append(broker, textsOf(limit + 1, limit + 2));
    await store.pass(2000);
    expect(added).toHaveBeenCalled();
  });

  it('replace the long index of an earlier release, even if it has raised the memory alarm', async () => {
    const limits: Partial<CoreLimits> = {};
    const store = new SimulatedStore({ extentBytes: 1 << 20, limits });
    const checkpointBytes = (): number => store.bytesOf(store.paths('checkpoint-').at(-1) ?? '').length;
    const earlier = await store.start();
    for (let from = 1; from < 70_000; from += 10_000) await append(earlier, textsOf(from, from + 10_000));
    await earlier.close();
    expect(checkpointBytes()).toBeGreaterThan(1_400_000);

    Object.assign(limits, { indexTailEventsMax: 1000, memoryBytesMax: 2_000_000, checkpointEveryBytes: 2e6 });
    const broker = await store.start();
    expect(broker.stats().alarms).toEqual(['memory']);
    await store.pass(5000);
    expect(broker.stats().alarms).toEqual([]);
    expect(checkpointBytes()).toBeLessThan(100_000);
    expect(await read(await store.start())).toHaveLength(70_000);
  });

  it('move out of sparse segments together with their bodies, which queues still share', async () => {
    const store = new SimulatedStore({ extentBytes: EXTENT_BYTES, limits: SMALL });
    const filler = 'filler' as ChannelName;
    let broker = await store.start();
    await broker.change([
      { do: 'create-log', channel: LOG },
      { do: 'create-queue', channel: QUEUE },
      { do: 'create-queue', channel: filler },
    ]);
    broker.setFanOut(LOG, [{ queue: QUEUE }]);
    for (let from = 1; from < 200; from += 20) {
      await append(broker, textsOf(from, from + 20));
      await broker.send([{ channel: filler, body: Buffer.alloc(50_000) }], { form: 'send' });
    }
    await drain(broker, filler);
    await drain(broker, QUEUE, 70);
    await store.pass(40_000);
    expect(store.paths('segment-').length).toBeLessThanOrEqual(3);
    broker = await store.start();
    expect(await read(broker)).toEqual(textsOf(1, 201));
    expect(await broker.copiesLeft(QUEUE, LOG)).toEqual({ upTo: 200, runs: [71, 130] });
    expect(await drain(broker, QUEUE)).toEqual(textsOf(71, 201));
  });

  it('apply retention to the event, also when the oldest page keeps leaving the cache', async () => {
    const store = await pagedStore();
    const broker = await store.start();
    for (const retentionCount of [140, 130, 20]) {
      await broker.change([{ do: 'update-log', channel: LOG, settings: { retentionCount } }]);
      await store.pass(2000);
      expect(await read(broker)).toEqual(textsOf(201 - retentionCount, 201));
    }
    const restarted = await store.start();
    await store.pass(1000);
    expect(restarted.logStats(LOG)).toEqual(broker.logStats(LOG));
  });

  it('hold the aborted transactions, so that a checkpoint does not', async () => {
    const store = new SimulatedStore({ extentBytes: EXTENT_BYTES, limits: SMALL });
    const broker = await store.start();
    await createBatchLog(broker);
    for (let firstSequence = 0; firstSequence < 100; firstSequence++) {
      await broker.batches.append(batchOf('a', { kind: 'transactional', producerId: 1, firstSequence }));
      await broker.batches.append(batchOf('', { kind: 'abort', producerId: 1 }));
    }
    await store.pass(2000);
    await broker.close();
    expect(store.bytesOf(store.paths('checkpoint-').at(-1) ?? '').length).toBeLessThan(2500);
    const restarted = await store.start();
    expect((await readAll(restarted, 0, true)).aborted).toHaveLength(100);
    expect(await restarted.readLog({ channel: BATCH_LOG, fromSequence: 1, max: 10 })).toEqual([]);
  });

  it('skip a damaged body, also after a restart and in an export', async () => {
    const store = await pagedStore();
    store.find('event-60;').write('E');
    const intact = textsOf(1, 201).filter((text) => text !== 'event-60;');
    for (const damagedMessages of [1, 0]) {
      const broker = await store.start();
      expect(await read(broker)).toEqual(intact);
      expect(broker.stats()).toMatchObject({ damagedMessages });
      await broker.close();
    }
    const parts = { clock: store.clock, log: store.log };
    const journal = new MemoryJournal({});
    await importState({ ...parts, journal }, exportState({ ...parts, journal: await store.openJournal() }));
    expect(
      await read(await openBroker({ ...parts, journal: new MemoryJournal({ image: journal.image() }) })),
    ).toEqual(intact);
  });

  it.each([
    { copies: 1, lost: 0 },
    { copies: 2, lost: 50 },
  ])('lose $lost events when $copies of the two copies are damaged', async ({ copies, lost }) => {
    const install = vi.spyOn(IndexPages.prototype, 'install');
    const store = await pagedStore();
    const { position, copyPosition } = install.mock.calls[1]![1];
    install.mockRestore();
    const segment = store.bytesOf(store.paths('segment-')[0] ?? '');
    for (const at of [position, copyPosition].slice(0, copies)) segment.write('damage', at % EXTENT_BYTES);
    const broker = await store.start();
    expect(await read(broker)).toEqual([...textsOf(1, 51), ...textsOf(51 + lost, 201)]);
    expect(broker.stats().damagedMessages).toBe(lost);
  });
});
