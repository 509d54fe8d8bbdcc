import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import type { Broker } from '../../src/core/broker-api.ts';
import { openBroker } from '../../src/core/broker.ts';
import { channelName } from '../../src/core/channel-name.ts';
import type { Delivery } from '../../src/core/queue-types.ts';
import { retryOnConflict } from '../../src/core/registry/conflicts.ts';
import { MemoryJournal } from '../../src/journal/memory/memory-journal.ts';
import { MemoryCluster } from '../support/cluster/memory-cluster.ts';

const [source, dead] = [channelName('source'), channelName('dead')];
const body = Buffer.from('m');
const release = { kind: 'nack', cause: 'failed', to: 'tail' } as const;
const deadLetter = {
  target: { channel: dead },
  maxReceiveCount: 3,
  reasons: ['max-receives'],
  inOrder: true,
} as const;

const receive = (broker: Broker, channel = source, waitMs = 600_000): Promise<readonly Delivery[]> =>
  broker.receive({ channel, max: 2, waitMs, dispatchMode: { kind: 'lease', leaseMs: 600_000 } });

/** Sends a message and returns its third delivery, which is the last allowed one. */
async function lastDelivery(broker: Broker): Promise<readonly Delivery[]> {
  await broker.change([{ do: 'create-queue', channel: source, settings: { deadLetter } }]);
  await broker.change([{ do: 'create-queue', channel: dead }]);
  await broker.send([{ channel: source, body }], { form: 'send' });
  for (let i = 0; i < 2; i++) await broker.settle({ tokens: await receive(broker), settlement: release });
  return receive(broker);
}

const open = (journal: MemoryJournal) => openBroker({ journal, clock: new ManualClock(), log: silentLog });

it('a late acknowledgement removes a dead letter whose transfer is not durable yet', async () => {
  const broker = await open(new MemoryJournal());
  const tokens = await lastDelivery(broker);
  void broker.settle({ tokens, settlement: release });
  expect(await broker.settle({ tokens, settlement: { kind: 'ack' }, late: true })).toEqual({ refused: [] });
  expect(broker.queueStats(dead)).toMatchObject({ ready: 0, bytes: 0 });
  await broker.close();
});

it.each(['crash', 'clean stop'])(
  'earlier deliveries and the order of a FIFO group survive a %s',
  async (end) => {
    const journal = new MemoryJournal();
    const before = await open(journal);
    await before.settle({ tokens: await lastDelivery(before), settlement: release });
    const [fifo, channel] = [channelName('fifo'), channelName('fifo.g.a')];
    await before.change([
      { do: 'create-queue', channel: fifo, settings: { dedupWindowMs: 1, subChannelMarks: ['.g.'] } },
    ]);
    await before.send(
      [1, 2, 3].map(() => ({ channel, body })),
      { form: 'send' },
    );
    const held = await receive(before, fifo);
    await before.settle({ tokens: held.slice(0, 1), settlement: release, durable: true });
    if (end === 'clean stop') await before.close();
    const after = await open(new MemoryJournal({ image: journal.crash(0) }));
    expect(await receive(after, dead, 0)).toMatchObject([{ attempt: 4, receiveCount: 1 }]);
    expect(await receive(after, fifo, 0)).toMatchObject([{ sequence: 1, attempt: 2 }]);
    await after.close();
  },
);

it.each([
  ['crash', false],
  ['crash', true],
  ['clean stop', false],
  ['clean stop', true],
])("a dead letter's times survive a %s (it keeps its age: %s)", async (end, redriveKeepsAge) => {
  const journal = new MemoryJournal();
  const clock = new ManualClock();
  const before = await openBroker({ journal, clock, log: silentLog, limits: { redriveKeepsAge } });
  const tokens = await lastDelivery(before);
  const { firstReceivedAt, enqueuedAt } = tokens[0]!;
  clock.advance(5_000);
  await before.settle({ tokens, settlement: release, durable: true });
  if (end === 'clean stop') await before.close();
  const after = await open(new MemoryJournal({ image: journal.crash(0) }));
  const letters = await receive(after, dead, 0);
  expect(letters).toMatchObject([
    { firstReceivedAt, enqueuedAt: enqueuedAt + (redriveKeepsAge ? 0 : 5_000) },
  ]);
  await after.close();
});

it.each(['crash', 'clean stop'])(
  'a raised delay survives a %s, and no undelayed message overtakes it',
  async (end) => {
    const journal = new MemoryJournal();
    const clock = new ManualClock();
    const before = await open(journal);
    const send = () => before.send([{ channel: channelName('source.g.a'), body }], { form: 'send' });
    await before.change([{ do: 'create-queue', channel: source, settings: { subChannelMarks: ['.g.'] } }]);
    await send();
    const settings = { orderedDelayMsMax: 5_000, orderedDelayRaisedAt: clock.now() };
    await before.change([{ do: 'update-queue', channel: source, settings }]);
    await send();
    if (end === 'clean stop') await before.close();
    const after = await openBroker({
      journal: new MemoryJournal({ image: journal.crash(0) }),
      clock,
      log: silentLog,
    });
    expect(await receive(after, source, 0)).toEqual([]);
    clock.advance(5_100);
    expect(await receive(after, source, 0)).toMatchObject([{ sequence: 1 }, { sequence: 2 }]);
    await after.close();
  },
);

describe('in a cluster', { timeout: 120_000 }, () => {
  let cluster: MemoryCluster;
  afterEach(() => void cluster.crash());

  it('a dead letter keeps its earlier deliveries in another partition', async () => {
    cluster = new MemoryCluster({ partitions: 3 });
    await cluster.join();
    const { broker } = await cluster.join();
    const tokens = await lastDelivery(broker);
    const { firstReceivedAt } = tokens[0]!;
    await broker.settle({ tokens, settlement: release });
    expect(cluster.ledPartitionOf({ queue: source })).not.toBe(cluster.ledPartitionOf({ queue: dead }));
    expect(await receive(broker, dead)).toMatchObject([{ attempt: 4, receiveCount: 1, firstReceivedAt }]);
  });

  it('200 simultaneous updates of one entry through three nodes lose none', async () => {
    cluster = new MemoryCluster({ partitions: 3 });
    const first = await cluster.join();
    const nodes = [first, await cluster.join(), await cluster.join()];
    const increment = (broker: Broker): Promise<unknown> =>
      retryOnConflict(broker, () => {
        const { value = 0, version = 0 } = broker.registry.get<number>('counter', 'c') ?? {};
        return broker.change([{ do: 'put', kind: 'counter', key: 'c', value: value + 1, expected: version }]);
      });
    await Promise.all(Array.from({ length: 200 }, (_, i) => increment(nodes[i % 3]!.broker)));
    expect(first.broker.registry.get('counter', 'c')?.value).toBe(200);
  });
});
