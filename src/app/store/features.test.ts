import { describe, expect, it, vi } from 'vitest';
import { NODE_STORE_FEATURES } from '../../../test/support/core/store-features.ts';
import { drain, SimulatedStore, STORE_DIRECTORY } from '../../../test/support/simulated/store.ts';
import { nextTurn } from '../../base/turn.ts';
import { openBroker } from '../../core/broker.ts';
import { channelName } from '../../core/channel-name.ts';
import { featuresInUse } from '../../core/ports/store-features.ts';
import { startPolymq } from '../start.ts';
import { recordFeatures } from './features.ts';

const FORMAT_FILE = `${STORE_DIRECTORY}/format`;
const channel = channelName('jobs');
const BODIES = ['a', 'b', 'c'];

const formatOf = (store: SimulatedStore): unknown => JSON.parse(store.bytesOf(FORMAT_FILE).toString()).format;

/** A store of the first format without features, whose broker was killed with confirmed messages. */
async function oldStore(seed = 1): Promise<SimulatedStore> {
  const store = new SimulatedStore({ extentBytes: 1 << 16, seed });
  const broker = await store.start();
  await broker.change([{ do: 'create-queue', channel }]);
  await broker.send(
    BODIES.map((body) => ({ channel, body: Buffer.from(body) })),
    { form: 'send' },
  );
  const { bytes, stored } = store.disk.find(FORMAT_FILE)!;
  for (const copy of [bytes, stored]) copy.write(' 1', copy.indexOf('18'));
  return store;
}

async function open(store: SimulatedStore) {
  const journal = await store.openJournal();
  const { clock, log } = store;
  const broker = await openBroker({ journal, clock, log });
  const { signal } = new AbortController();
  return {
    broker,
    record: () => recordFeatures({ broker, journal, clock, log, signal }),
    features: () => featuresInUse(broker.registry).toSorted(),
  };
}

it('a new store has every feature once its broker has started', async () => {
  const off = { enable: false };
  const config = { host: '127.0.0.1', api: { port: 0 }, grpc: off, rest: off };
  const running = await startPolymq({ config: { ...config, store: { engine: 'memory' } } });
  const features = featuresInUse(running.broker.registry).toSorted();
  await running.stop();
  expect(features).toEqual(NODE_STORE_FEATURES);
});

describe('an old store', () => {
  it('keeps its messages through a power failure at any moment, and never lists a feature in its old format', async () => {
    const outcomes = new Set<string>();
    for (let turns = 0, isDone = false; !isDone; turns++) {
      const store = await oldStore(turns);
      void (await open(store)).record().then(() => (isDone = true));
      for (let turn = 0; turn < turns; turn++) await nextTurn();
      store.disk.losePower();

      const { broker, record, features } = await open(store);
      outcomes.add(`format ${String(formatOf(store))} with ${features().length} features`);
      await record();
      expect([formatOf(store), features()]).toEqual([18, NODE_STORE_FEATURES]);
      expect(await drain(broker, channel)).toEqual(BODIES);
    }
    expect([...outcomes].toSorted()).toEqual([
      'format 1 with 0 features',
      'format 18 with 0 features',
      'format 18 with 13 features',
    ]);
  });

  it('opens on a full disk in the new format, lets consumers go on, and lists its features when there is room', async () => {
    const store = await oldStore();
    // Only the reserve for a start can be freed, and another program takes what is left of that.
    store.disk.capacityBytes = store.disk.usedBytes;
    const { broker, record, features } = await open(store);
    const write = store.disk.write.bind(store.disk);
    const refusing = vi
      .spyOn(store.disk, 'write')
      .mockImplementation((inode, bytes, offset) =>
        Buffer.from(bytes).includes('store-feature') ? 0 : write(inode, bytes, offset),
      );
    await record();
    expect([formatOf(store), features()]).toEqual([18, []]);
    expect(await drain(broker, channel)).toEqual(BODIES);

    refusing.mockRestore();
    store.disk.capacityBytes = Infinity;
    await store.pass(5_000);
    expect(features()).toEqual(NODE_STORE_FEATURES);
  });

  it('stays as it was, and stops the start, if its format cannot be written', async () => {
    const store = await oldStore();
    const { record, features } = await open(store);
    store.disk.failingSyncs = 1;
    await expect(record()).rejects.toThrow();
    expect([formatOf(store), features()]).toEqual([1, []]);
    expect(await drain((await open(store)).broker, channel)).toEqual(BODIES);
  });
});
