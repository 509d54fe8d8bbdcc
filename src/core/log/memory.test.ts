import { describe, expect, it } from 'vitest';
import { batchOf, createBatchLog } from '../../../test/support/core/batches.ts';
import { on, queue, World } from '../../../test/support/core/rewinding.ts';
import { SimulatedStore } from '../../../test/support/simulated/store.ts';

const MIB = 2 ** 20;
const OTHER = { channel: on('other'), body: Buffer.from('x') };

describe('a rewind that needs more memory than there is', () => {
  it.each([
    ['many messages', MIB, 30_000, () => ''],
    ['many message groups', 16 * MIB, 40_000, (i: number) => `key${i}`],
  ])('is refused for %s, and changes nothing', async (_, memoryBytesMax, count, keyOf) => {
    const world = await new World({ memoryBytesMax: memoryBytesMax + count * 36 }).open();
    const { broker } = world;
    await broker.change([{ do: 'create-queue', channel: OTHER.channel }]);
    await world.append('0');
    broker.setFanOut(on('events'), []);
    for (let from = 1; from <= count; from += 1000)
      await world.append(...Array.from({ length: 1000 }, (_, i) => `${from + i}${keyOf(from + i)}`));
    const before = broker.memoryBytes;

    await expect(world.rewind({})).rejects.toThrow(/queue 'q'.*STORE_MEMORY_MAX_BYTES/);
    expect(broker.memoryBytes).toBe(before);
    expect(await broker.send([OTHER], { form: 'send' })).toMatchObject([{ ok: true }]);
    await world.restart();
    expect(world.broker.queueStats(queue)?.ready).toBe(1);
    const wants = (sequence: number): boolean => sequence > count + 1 - 100;
    expect(await world.rewind({ wants })).toMatchObject({ restored: 100 });
  });
});

describe('the index behind an open transaction', () => {
  async function fillBehindTransaction(memoryBytesMax: number, ballastBytes: number) {
    const limits = { memoryBytesMax, indexTailEventsMax: 1000, indexPageEvents: 500 };
    const store = new SimulatedStore({ extentBytes: MIB, limits });
    const broker = await store.start();
    await createBatchLog(broker);
    const ballast = on('ballast');
    await broker.change([
      { do: 'create-queue', channel: OTHER.channel },
      { do: 'create-queue', channel: ballast, settings: { durable: false } },
    ]);
    for (let bytes = 0; bytes < ballastBytes; bytes += MIB / 4)
      await broker.send([{ channel: ballast, body: Buffer.alloc(MIB / 4) }], { form: 'send' });
    await broker.batches.append(batchOf('open', { kind: 'transactional', producerId: 1 }));
    const append = () => broker.batches.append(batchOf('x'));
    const fill = async () => {
      for (let round = 0; round < 1000; round++) await Promise.all(Array.from({ length: 200 }, append));
    };
    await expect(fill()).rejects.toThrow(/STORE_MEMORY_MAX_BYTES/);
    await store.pass(2000);
    return { store, broker, append };
  }

  it.each(['commit', 'abort'] as const)('leaves the memory after the %s', async (kind) => {
    const { store, broker, append } = await fillBehindTransaction(200_000, 0);
    await broker.batches.append(batchOf('', { kind, producerId: 1 }));
    await store.pass(2000);
    expect(await append()).toMatchObject({ outcome: 'stored' });
  });

  it('stops its own log before the other channels', async () => {
    const { broker } = await fillBehindTransaction(16 * MIB, 13.75 * MIB);
    expect(await broker.send([OTHER], { form: 'send' })).toMatchObject([{ ok: true }]);
  });
});
