import { expect, it, onTestFinished, vi } from 'vitest';
import { MemoryCluster } from '../../../test/support/cluster/memory-cluster.js';
import { message, named } from '../../../test/support/core/peer-brokers.js';
import { ByteReader, ByteWriter } from '../../base/bytes.js';
import { writePeeked } from './answer-codec.js';
import { Attachment } from './attachment.js';
import { CALLS } from './calls.js';
import { ask } from './remote-call.js';
import { Ask } from './protocol.js';
import { NamesOut, readValue } from './values.js';

it.each([
  ['as calls of their own when the leader announces them', true],
  ['inside a peek when the leader announces nothing', false],
])('browses and takes messages of another node %s', async (_title, isAnnounced) => {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  const leader = await cluster.join();
  if (!isAnnounced) leader.announce = (about) => about;
  const calls = vi.spyOn(Attachment.prototype, 'call');
  onTestFinished(() => calls.mockRestore());
  const { broker } = await cluster.join('gateway');
  const names = ['q0', 'q1', 'q2', 'q3', 'q4'].map(named);
  const channel = named('from');
  for (const one of [channel, ...names]) await broker.change([{ do: 'create-queue', channel: one }]);
  await broker.send(names.map((name) => message('from', name)));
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
  const kinds = calls.mock.calls
    .map(([kind]) => kind)
    .filter((kind) => kind === Ask.peek || kind === Ask.browse || kind === Ask.take);
  expect(kinds).toEqual(isAnnounced ? [Ask.browse, Ask.take] : [Ask.peek, Ask.peek]);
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

it('names the leader to upgrade when it answers the hidden call as a plain peek', async () => {
  const call = (_kind: number, write: (w: ByteWriter) => void, read: (r: ByteReader) => unknown) => {
    const [request, answer] = [new ByteWriter(), new ByteWriter()];
    write(request);
    expect((readValue(new ByteReader(request.buffer)) as unknown[]).slice(0, 2)).toEqual(['q', 0]);
    writePeeked(answer, [], new NamesOut());
    return Promise.resolve(read(new ByteReader(answer.buffer)));
  };
  const request = { channel: named('q'), orders: [], reason: '', client: '' };
  await expect(
    ask(
      { call, member: { id: 'n1', about: { host: 'db-2' } } } as unknown as Attachment,
      CALLS.take,
      request,
    ),
  ).rejects.toThrow('Node n1 on db-2 runs an older version');
});

it('inspects a queue on another node, with the connections and prefetch of its remote receivers', async () => {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  await cluster.join();
  const { broker } = await cluster.join('gateway');
  const channel = named('q');
  await broker.change([{ do: 'create-queue', channel }]);
  await broker.send(['a', 'b', 'c'].map((id) => message('q', id, { id })));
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

it('does not ask a leader that announces nothing to inspect a queue, and names it', async () => {
  const cluster = new MemoryCluster({ partitions: 2 });
  onTestFinished(() => cluster.stop());
  (await cluster.join()).announce = (about) => about;
  const { broker } = await cluster.join('gateway');
  const channel = named('q');
  await broker.change([{ do: 'create-queue', channel }]);
  await expect(broker.inspect({ channel })).rejects.toThrow('runs an older version');
  expect(await broker.peek(channel, 1)).toEqual([]);
});
