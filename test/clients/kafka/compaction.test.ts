import { CompressionTypes } from 'kafkajs';
import { describe, expect, it, vi } from 'vitest';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { useServer } from '../../support/broker/server.ts';
import { batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

const DAY_MS = 24 * 3_600_000;
const topics = [{ name: 'table', configs: { 'cleanup.policy': 'compact' } }];
const server = useServer({
  connectors: ['kafka'],
  alone: true,
  config: { testApi: { enable: true }, connectors: { kafka: { topics, groupInitialRebalanceDelayMs: 0 } } },
});

it('compacts and expires tombstones within one jump of the clock, and kafkajs reads past the gaps', async () => {
  const kafka = kafkaOf(server());
  const producer = await connected(kafka.producer({ transactionalId: 'writer' }));
  const send = async (commits: boolean, ...pairs: [string, string | null][]): Promise<void> => {
    const transaction = await producer.transaction();
    const messages = pairs.map(([key, value]) => ({ key, value: value?.repeat(100) ?? null }));
    await transaction.send({ topic: 'table', messages, compression: CompressionTypes.GZIP });
    await (commits ? transaction.commit() : transaction.abort());
  };
  await send(true, ['a', '1'], ['b', '2'], ['c', '3']);
  await send(true, ['a', '4'], ['c', null]);
  await send(false, ['b', '5']);
  await server().testApi!.advance({ advanceMs: 2 * DAY_MS });
  const { records, highWatermark } = await fetchFrom(await wireOf(server()), 'table', 0);
  // Offsets 3 and 6 are the markers of the transactions that still have records, and 8 is the last batch.
  expect([records.map(({ offset }) => offset), highWatermark]).toEqual([[1, 3, 4, 6, 8], 9]);

  const seen: string[] = [];
  const consumer = await connected(kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 50 }));
  await consumer.subscribe({ topic: 'table', fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => void seen.push(`${message.offset}:${String(message.value)[0]}`),
  });
  await vi.waitFor(() => expect(seen).toEqual(['1:2', '4:4']), 20_000);
  await send(true, ['d', '6']);
  await vi.waitFor(() => expect(seen).toEqual(['1:2', '4:4', '9:6']), 20_000);
});

it.each([0, 1])(
  'takes kafkajs to the end of a partition whose last batches are gone and that has %i left',
  async (left) => {
    const topic = `gap-${left}`;
    const kafka = kafkaOf(server());
    const producer = await connected(kafka.producer());
    for (const value of ['0', '1', '2']) await producer.send({ topic, messages: [{ value, partition: 0 }] });
    const { batches } = server().broker;
    const channel = channelOf(topic);
    const { logId } = await batches.measure({ channel, offset: 0, committedOnly: false });
    await batches.rewrite({ channel, logId, remove: [0, 1, 2].slice(left), replace: [] });
    const seen: string[] = [];
    let reached = '';
    const consumer = await connected(kafka.consumer({ groupId: topic, maxWaitTimeInMs: 50 }));
    consumer.on(consumer.events.END_BATCH_PROCESS, ({ payload }) => (reached = payload.lastOffset));
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void seen.push(message.offset) });
    await expect.poll(() => reached).toBe('2');
    expect(seen).toEqual(['0'].slice(0, left));
  },
);

describe('in real time', () => {
  const running = useServer({ connectors: ['kafka'] });

  it('compacts every partition, whichever node leads it', async () => {
    const wire = await wireOf(running());
    const configs = Object.entries({
      'cleanup.policy': 'compact',
      'segment.ms': '1',
      'min.cleanable.dirty.ratio': '0',
    }).map(([name, value]) => ({ name, value }));
    await wire.call('CreateTopics', 7, {
      topics: [{ name: 'quick', numPartitions: 4, replicationFactor: 1, configs }],
    });
    const records = ['1', '2'].map((value) => ({ key: Buffer.from('k'), value: Buffer.from(value) }));
    const partitions = [0, 1, 2, 3];
    for (const partition of partitions) await produce(wire, 'quick', batchOf(records), partition);
    for (const partition of partitions)
      await vi.waitFor(
        async () => expect((await fetchFrom(wire, 'quick', 0, { partition })).values).toEqual(['1:2']),
        20_000,
      );
  });
});
