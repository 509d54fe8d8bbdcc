import { CompressionTypes } from 'kafkajs';
import { expect, it, vi } from 'vitest';
import { useServer } from '../../support/broker/server.js';
import { connected, fetchFrom, kafkaOf, wireOf } from './kafka-server.js';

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
  // Offsets 3 and 6 are the markers of the transactions that still have records.
  expect([records.map(({ offset }) => offset), highWatermark]).toEqual([[1, 3, 4, 6], 9]);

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
