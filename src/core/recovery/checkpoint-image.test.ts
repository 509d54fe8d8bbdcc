import { describe, expect, it } from 'vitest';
import { drain, SimulatedStore } from '../../../test/support/simulated/store.ts';
import type { OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import { CHUNK_SLOTS, MessageTable, SLOT_BYTES, State } from '../queue/state/message-table.ts';
import { CheckpointImage } from './checkpoint-image.ts';

const SLOTS = 6 * CHUNK_SLOTS;
const HEAD = Buffer.from('description');
const STORED = { length: 9, bodyBytes: 5 };

function fullTable() {
  const table = new MessageTable();
  for (let i = 0; i < SLOTS; i++) table.allocate(1, i, STORED);
  return table;
}

const contentOf = (table: MessageTable) => Buffer.concat([HEAD, ...table.chunks.map(({ memory }) => memory)]);

describe('the image of a checkpoint', () => {
  it('keeps its moment while the table is changed, emptied, shrunk and filled again', async () => {
    const table = fullTable();
    const before = contentOf(table);
    const first = new CheckpointImage([HEAD], table, SLOTS);
    table.setState(CHUNK_SLOTS, State.ready);
    const between = contentOf(table);
    const second = new CheckpointImage([HEAD], table, SLOTS);
    const collected = second.collect();
    for (let slot = 0; slot < SLOTS; slot++) table.release(slot);
    table.shrink();
    for (let i = 0; i < SLOTS; i++) table.allocate(2, 7, STORED);

    expect(first.byteLength).toBe(before.length);
    expect(before.subarray(3, 2_000_003).equals(first.read(3, 2_000_000))).toBe(true);
    expect(Buffer.concat([...first.stream()]).equals(before)).toBe(true);
    expect(Buffer.concat(await collected).equals(between)).toBe(true);
  });

  it('copies only the chunks that the broker uses, and none after it is closed', () => {
    const table = fullTable();
    const before = process.memoryUsage().arrayBuffers;
    const image = new CheckpointImage([HEAD], table, SLOTS);
    table.release(0);
    image.close();
    for (let slot = 1; slot < SLOTS; slot += CHUNK_SLOTS) table.release(slot);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(2 * CHUNK_SLOTS * SLOT_BYTES);
  });
});

describe('a broker at rest', () => {
  const channel = 'q' as ChannelName;
  const newStore = () =>
    new SimulatedStore({ extentBytes: 4 << 20, limits: { checkpointEveryBytes: 1 << 20 } });
  const sendKiB = (broker: OpenBroker, length: number) =>
    broker.send(
      Array.from({ length }, () => ({ channel, body: Buffer.alloc(1024, 'x') })),
      { form: 'send' },
    );

  it('writes one checkpoint within a minute, so that a restart after a crash replays little', async () => {
    const store = newStore();
    const broker = await store.start();
    await broker.change([{ do: 'create-queue', channel, settings: {} }]);
    await sendKiB(broker, 500);
    await store.pass(60_000);
    const written = store.paths('checkpoint-');
    expect(written).toHaveLength(1);

    await sendKiB(broker, 10);
    await store.pass(60_000);
    expect(store.paths('checkpoint-')).toEqual(written);
    store.disk.losePower();
    expect(await drain(await store.start(), channel)).toHaveLength(510);
  });

  it('writes none while messages keep arriving', async () => {
    const store = newStore();
    const broker = await store.start();
    await broker.change([{ do: 'create-queue', channel, settings: {} }]);
    for (let second = 0; second < 60; second += 5) {
      await sendKiB(broker, 40);
      await store.pass(5000);
    }
    expect(store.paths('checkpoint-')).toEqual([]);
  });
});
