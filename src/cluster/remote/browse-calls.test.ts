import { expect, it, onTestFinished } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.ts';
import { message, named } from '../../../test/support/core/peer-brokers.ts';

it('browses and takes messages of another node', async () => {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.join();
  const { broker } = await cluster.join('gateway');
  const names = ['q0', 'q1', 'q2', 'q3', 'q4'].map(named);
  const channel = named('from');
  for (const one of [channel, ...names]) await broker.change([{ do: 'create-queue', channel: one }]);
  await broker.send(
    names.map((name) => message('from', name)),
    { form: 'send' },
  );
  const all = { select: { state: 'ready', after: 0 }, max: 10, maxBytes: Infinity } as const;
  const { messages } = await broker.browse({ channel, ...all });
  expect(messages).toMatchObject(names.map((_, i) => ({ sequence: i + 1, state: 'ready', attempt: 0 })));
  const replacement = { body: Buffer.from([255]), id: 'new', tags: new Map([['a', 'b']]) };
  const orders = messages.map(({ sequence, enqueuedAt }, i) => ({
    sequence,
    enqueuedAt,
    to: names[i],
    replacement,
  }));
  expect(await broker.take({ channel, orders, reason: '', client: '' })).toEqual(
    names.map(() => ({ status: 'taken' })),
  );
  for (const name of names) {
    const found = (await broker.peek(name, 10)).map(({ message: { id, body, tags } }) => ({
      id,
      body: Buffer.from(body),
      tags,
    }));
    expect(found).toEqual([replacement]);
  }
  expect(await broker.peek(channel, 10)).toEqual([]);
});

it('inspects a queue on another node, with the connections and prefetch of its remote receivers', async () => {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.join();
  const { broker } = await cluster.join('gateway');
  const channel = named('q');
  await broker.change([{ do: 'create-queue', channel }]);
  await broker.send(
    ['a', 'b', 'c'].map((id) => message('q', id, { id })),
    { form: 'send' },
  );
  const connection = { id: 'test-1@gateway', address: '192.0.2.7:4000' };
  const who = {
    channel,
    consumer: 'worker',
    connection,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
  } as const;
  await broker.receive({ ...who, max: 1, waitMs: 0 });
  await new Promise((onDeliveries, onCancel) =>
    broker.consume({ ...who, credit: 1, onDeliveries, onCancel }),
  );
  expect(await broker.inspect({ channel, ids: ['a', 'gone'], withReceivers: true })).toMatchObject({
    waits: [{ id: 'a', code: 'in-flight', consumer: 'worker', connection }],
    receivers: [
      { kind: 'consumer', connection, prefetch: 1, unacknowledged: 1 },
      { kind: 'poller', connection, unacknowledged: 1 },
    ],
  });
});
