import { expect, it, vi } from 'vitest';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { connected, kafkaOf } from './kafka-server.ts';

const config = { testApi: { enable: true }, connectors: { kafka: { groupInitialRebalanceDelayMs: 0 } } };
const server = useServer({ connectors: ['kafka'], config, alone: true });

it('a running consumer reads on after a reset of a topic that is not declared', async () => {
  const kafka = kafkaOf(server(), { retry: { initialRetryTime: 20, retries: 10 } });
  const [producer, admin] = [await connected(kafka.producer()), await connected(kafka.admin())];
  const consumer = await connected(
    kafka.consumer({ groupId: 'g', heartbeatInterval: 50, maxWaitTimeInMs: 50 }),
  );
  const seen: string[] = [];
  const until = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 20 });
  await admin.createTopics({ topics: [{ topic: 't' }] });
  await consumer.subscribe({ topic: 't', fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) });
  await producer.send({ topic: 't', messages: [{ value: 'before' }] });
  await until(async () =>
    expect(await admin.fetchOffsets({ groupId: 'g' })).toMatchObject([{ partitions: [{ offset: '1' }] }]),
  );
  expect((await fetch(`${urlOf(server(), 'api')}/api/v1/test/reset`, { method: 'POST' })).ok).toBe(true);
  await until(async () =>
    expect((await admin.describeGroups(['g'])).groups).toMatchObject([{ state: 'Stable' }]),
  );
  await (await connected(kafka.producer())).send({ topic: 't', messages: [{ value: 'after' }] });
  await until(() => expect(seen).toEqual(['before', 'after']));
});
