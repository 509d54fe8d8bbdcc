import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

const persistent = { deliveryMode: 2 };

/** A client in a transaction that takes from `in` and publishes to two other queues; the commit is sent. */
async function committing(server: AmqpServer): Promise<RawAmqp> {
  const raw = await RawAmqp.open(server.port);
  for (const name of ['in', 'out.1', 'out.2']) await raw.declare(name, { durable: true });
  raw.publish('in', 'task', { properties: persistent });
  await raw.call(1, 'tx.select', {});
  expect(await raw.get('in', false)).toContain('"task"');
  raw.publish('out.1', 'one', { properties: persistent });
  raw.publish('out.2', 'two', { properties: persistent });
  raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
  return raw;
}

function counts(server: AmqpServer): readonly number[] {
  return ['in', 'out.1', 'out.2'].map((name) => {
    const stats = server.broker.queueStats(`amqp.default.${name}` as ChannelName);
    return (stats?.ready ?? 0) + (stats?.inFlight ?? 0);
  });
}

describe('a transaction', () => {
  it('is stored completely or not at all after a crash', ONE_NODE, async () => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    server.faults.holdCommits = true;
    raw.send(1, 'tx.commit', {});
    expect(await raw.restWhileHeld()).toEqual([]);
    expect(counts(server)).toEqual([1, 0, 0]);
    const before = await startAmqpServer({ journal: new MemoryJournal({ image: server.journal.image() }) });
    expect(counts(before)).toEqual([1, 0, 0]);
    await before.stop();
    server.faults.holdCommits = false;
    server.journal.commit();
    expect(await raw.answer()).toBe('tx.commit-ok');
    expect(counts(server)).toEqual([0, 1, 1]);
    const after = await startAmqpServer({ journal: new MemoryJournal({ image: server.journal.image() }) });
    expect(counts(after)).toEqual([0, 1, 1]);
    await after.stop();
    await raw.close();
    await server.stop();
  });

  it('has its streams in the same entry as its queues and acknowledgements', ONE_NODE, async () => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    await raw.declare('s', { durable: true, arguments: table({ 'x-queue-type': 'stream' }) });
    raw.publish('s', 'three', { properties: persistent });
    const before = server.journal.stats().entries;
    expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
    expect(server.journal.stats().entries - before).toBe(1);
    expect(counts(server)).toEqual([0, 1, 1]);
    expect(server.broker.logStats('amqp.default.s' as ChannelName)?.lastSequence).toBe(1);
    await raw.close();
    await server.stop();
  });

  it.each(['purged', 'deleted'])('may acknowledge a message of a %s queue', ONE_NODE, async (how) => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    const channel = 'amqp.default.in' as ChannelName;
    if (how === 'deleted') await server.broker.change([{ do: 'delete-queue', channel }]);
    else await server.broker.purge(channel, { ready: true, delayed: true, inFlight: true });
    expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
    expect(counts(server)).toEqual([0, 1, 1]);
    await raw.close();
    await server.stop();
  });

  it('waits for room in the store', ONE_NODE, async () => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    server.faults.lowSpace = true;
    raw.send(1, 'tx.commit', {});
    expect(await raw.answer()).toMatch(/^connection\.blocked/);
    server.faults.lowSpace = false;
    expect(await raw.answer()).toBe('connection.unblocked');
    expect(await raw.answer()).toBe('tx.commit-ok');
    expect(counts(server)).toEqual([0, 1, 1]);
    await raw.close();
    await server.stop();
  });

  it('requeues its deliveries when its connection ends before the commit is stored', async () => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    await raw.close();
    await expect.poll(() => server.broker.queueStats('amqp.default.in' as ChannelName)?.ready).toBe(1);
    expect(counts(server)).toEqual([1, 0, 0]);
    expect(server.logged).toEqual([]);
    await server.stop();
  });

  it.each([
    ['a missing exchange', { exchange: 'missing' }],
    ['an invalid expiration', { properties: { expiration: 'soon' } }],
    ['a full queue', {}],
  ])('stores nothing after a publish with %s', async (_, options) => {
    const server = await startAmqpServer();
    const raw = await committing(server);
    await raw.declare('full', { arguments: table({ 'x-max-length': 1, 'x-overflow': 'reject-publish' }) });
    for (const body of ['a', 'b']) raw.publish('full', body, options);
    raw.send(1, 'tx.commit', {});
    expect(await raw.answer()).toMatch(/^CH 40[46]/);
    await raw.close();
    expect(counts(server)).toEqual([1, 0, 0]);
    await server.stop();
  });

  it('has a size limit', async () => {
    const server = await startAmqpServer();
    const raw = await RawAmqp.open(server.port);
    await raw.declare('in');
    await raw.call(1, 'tx.select', {});
    for (let i = 0; i <= 10_000; i++) raw.publish('in', 'x');
    expect(await raw.answer()).toMatch(
      /^CH 406 PRECONDITION_FAILED - a transaction may contain at most 10000 messages/,
    );
    await raw.close();
    await server.stop();
  });
});
