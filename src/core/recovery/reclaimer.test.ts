import { describe, expect, it } from 'vitest';
import { drain, SimulatedStore } from '../../../test/support/simulated/store.ts';
import type { OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const QUEUE = 'q' as ChannelName;
const OTHER = 'other' as ChannelName;
const EXTENT_BYTES = 128 << 10;
const BODY_BYTES = 1024;
const BATCH = 10;
/** The segment being written and one spare, the reserves, and two small checkpoints. */
const DRAINED_BYTES_MAX = 2.5 * EXTENT_BYTES + (256 << 10);

/** The sizes are those of production, scaled down 512 times. */
function storeWith(minFreeBytes: number): SimulatedStore {
  const limits = { checkpointEveryBytes: 2 * EXTENT_BYTES, cleanBytesPerRound: EXTENT_BYTES };
  return new SimulatedStore({ extentBytes: EXTENT_BYTES, minFreeBytes, limits });
}

async function withBacklog(
  store: SimulatedStore,
  messages: number,
  queueOf = (_batch: number) => QUEUE,
): Promise<OpenBroker> {
  const broker = await store.start();
  await broker.change([QUEUE, OTHER].map((channel) => ({ do: 'create-queue', channel, settings: {} })));
  for (let batch = 0; batch < messages / BATCH; batch++) {
    const message = { channel: queueOf(batch), body: Buffer.alloc(BODY_BYTES, 'x') };
    await broker.send(
      Array.from({ length: BATCH }, () => message),
      { form: 'send' },
    );
  }
  await store.pass(1000);
  return broker;
}

async function fillDisk(store: SimulatedStore): Promise<void> {
  store.disk.capacityBytes = store.disk.usedBytes;
  await store.pass(1000);
}

describe.each([
  { threshold: 'a free-space threshold', minFreeBytes: EXTENT_BYTES / 2 },
  { threshold: 'no free-space threshold', minFreeBytes: 0 },
])('a completely full disk, with $threshold', ({ minFreeBytes }) => {
  async function expectRecovery(store: SimulatedStore, broker: OpenBroker): Promise<void> {
    await store.pass(30_000);
    expect(store.disk.usedBytes).toBeLessThan(
      Math.min(DRAINED_BYTES_MAX, store.disk.capacityBytes - EXTENT_BYTES / 2),
    );
    expect(broker.stats().resourceAlarm).toBeUndefined();
    expect(
      await broker.send([{ channel: QUEUE, body: Buffer.from('after') }], { form: 'send' }),
    ).toMatchObject([{ ok: true }]);
    store.disk.losePower();
    expect(await drain(await store.start(), QUEUE)).toEqual(['after']);
  }

  it.each([
    { backlog: 'of seven segments', messages: 900 },
    { backlog: 'that no checkpoint covers', messages: 200 },
    { backlog: 'inside one segment', messages: 100 },
  ])('gets back the space of a consumed backlog $backlog within 30 s', async ({ messages }) => {
    const store = storeWith(minFreeBytes);
    const broker = await withBacklog(store, messages);
    await fillDisk(store);
    expect(await drain(broker, QUEUE)).toHaveLength(messages);
    await expectRecovery(store, broker);
  });

  it.each(['SIGKILL', 'a clean stop'])('serves consumers and recovers after %s', async (stop) => {
    const store = storeWith(minFreeBytes);
    const first = await withBacklog(store, 900);
    await fillDisk(store);
    await drain(first, QUEUE, 50);
    if (stop !== 'SIGKILL') await first.close();
    await fillDisk(store);
    const broker = await store.start();
    expect(broker.stats().outage).toBeUndefined();
    const { length } = await drain(broker, QUEUE);
    if (stop === 'SIGKILL') expect(length).toBeGreaterThanOrEqual(850);
    else expect(length).toBe(850);
    await expectRecovery(store, broker);
  });

  it('keeps its reserve until a segment can be freed', async () => {
    const store = storeWith(minFreeBytes);
    const broker = await withBacklog(store, 900, (batch) => (batch % 3 === 0 ? OTHER : QUEUE));
    await fillDisk(store);
    expect(await drain(broker, QUEUE)).toHaveLength(600);
    await store.pass(12_000);
    await fillDisk(store);
    expect(await drain(broker, OTHER)).toHaveLength(300);
    await expectRecovery(store, broker);
  });
});

describe('a disk with enough space', () => {
  it('gets back the space of a drained backlog within 30 s at rest, and keeps two checkpoints', async () => {
    const store = storeWith(0);
    const broker = await withBacklog(store, 2400);
    expect(await drain(broker, QUEUE)).toHaveLength(2400);
    await store.pass(30_000);
    expect(store.disk.usedBytes).toBeLessThan(DRAINED_BYTES_MAX);
    expect(store.paths('checkpoint-')).toHaveLength(2);
    const { checkpoints } = broker.stats();
    await store.pass(30_000);
    expect(broker.stats().checkpoints, 'an idle broker writes no more checkpoints').toBe(checkpoints);
  });

  it('copies the few messages that remain, and frees their segments', async () => {
    const store = storeWith(0);
    const broker = await withBacklog(store, 1200, (batch) => (batch % 30 === 0 ? OTHER : QUEUE));
    await drain(broker, QUEUE);
    await store.pass(30_000);
    expect(store.paths('segment-').length).toBeLessThanOrEqual(2);
    store.disk.losePower();
    expect(await drain(await store.start(), OTHER)).toHaveLength(40);
  });

  it('writes no checkpoints for a waiting message that spans several extents', async () => {
    const store = storeWith(0);
    const broker = await withBacklog(store, 0);
    await broker.send([{ channel: QUEUE, body: Buffer.alloc(3 * EXTENT_BYTES) }], { form: 'send' });
    await store.pass(25_000);
    const { checkpoints } = broker.stats();
    await store.pass(25_000);
    expect(broker.stats().checkpoints).toBe(checkpoints);
  });
});

it('opens a checkpoint that was taken while an acknowledged early delivery was not yet durable', async () => {
  const store = storeWith(0);
  const broker = await withBacklog(store, 0);
  const bodies: string[] = [];
  broker.consume({
    channel: QUEUE,
    dispatchMode: { kind: 'auto' },
    credit: 1,
    early: true,
    onDeliveries: (deliveries) =>
      bodies.push(...deliveries.map(({ message }) => Buffer.from(message.body).toString())),
    onCancel: () => undefined,
  });
  await store.pass(250);
  await Promise.all([
    broker.send([{ channel: QUEUE, body: Buffer.from('early') }], { form: 'send', early: true }),
    broker.checkpoint(),
  ]);
  expect(bodies).toEqual(['early']);
  expect((await store.start()).stats().messages).toBe(0);
});
