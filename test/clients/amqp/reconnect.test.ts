import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { EMPTY_TABLE } from '../../../src/connectors/amqp/wire/field-table.ts';
import type { MethodArgs } from '../../../src/connectors/amqp/wire/methods.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

type QueueOptions = Partial<MethodArgs<'queue.declare'>>;

const CLOSE = { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 };
const AUTO_DELETE = { durable: true, autoDelete: true };

let server: AmqpServer;
let clock: ManualClock;
const opened: RawAmqp[] = [];

beforeEach(async () => {
  clock = new ManualClock();
  // This file holds back the commits of its journal, so it runs on one node.
  server = await startAmqpServer({
    alone: true,
    clock,
    config: { managementEnable: true, managementPort: 0 },
  });
});

afterEach(async () => {
  releaseCommits();
  for (const raw of opened.splice(0)) await raw.close();
  await server.stop();
  expect(server.logged).toEqual([]);
});

async function open(): Promise<RawAmqp> {
  const raw = await RawAmqp.open(server.port);
  opened.push(raw);
  return raw;
}

function releaseCommits(): void {
  server.faults.holdCommits = false;
  server.journal.commit();
}

/** Returns once the broker has read everything sent so far: a new channel does not wait for the commands of others. */
async function wasRead(raw: RawAmqp, channel = 2): Promise<void> {
  expect(await raw.call(channel, 'channel.open', { reserved1: '' })).toBe(
    `channel.open-ok @${String(channel)}`,
  );
}

async function manage(method: string, path: string): Promise<Response> {
  const authorization = `Basic ${Buffer.from('guest:guest').toString('base64')}`;
  const port = String(server.ports.get('amqp-management'));
  return fetch(`http://127.0.0.1:${port}/api/${path}`, { method, headers: { authorization } });
}

async function connectionNames(): Promise<string[]> {
  const connections = (await (await manage('GET', 'connections')).json()) as { name: string }[];
  return connections.map(({ name }) => name);
}

async function loseConnection(raw: RawAmqp): Promise<void> {
  await raw.close();
  await vi.waitFor(async () => expect(await connectionNames()).toEqual([]), { timeout: 60_000 });
}

/** Ways in which the only connection ends. Each returns once the broker knows. */
const ENDINGS: Readonly<Record<string, (raw: RawAmqp) => Promise<void>>> = {
  'an operator closes it': async (raw) => {
    const [name = ''] = await connectionNames();
    await manage('DELETE', `connections/${encodeURIComponent(name)}`);
    expect(await raw.answer()).toContain('CONN 320');
  },
  'it is lost': loseConnection,
  'it is lost with a publish in flight': async (raw) => {
    raw.publish('kept', 'm', { properties: { deliveryMode: 2 } });
    await wasRead(raw);
    await loseConnection(raw);
  },
};

/** Declares queues that are bound to the auto-delete exchange `events`, and consumes from them. */
async function subscribe(raw: RawAmqp, queues: readonly string[], options: QueueOptions): Promise<void> {
  expect(await raw.exchange('events', 'fanout', AUTO_DELETE)).toBe('exchange.declare-ok');
  for (const queue of queues) {
    expect(await raw.declare(queue, options)).toBe(`queue.declare-ok ${queue} 0 0`);
    expect(await raw.bind(queue, 'events', '')).toBe('queue.bind-ok');
    expect(await raw.consume(queue, queue)).toBe(`basic.consume-ok ${queue}`);
  }
}

function sendDeclaration(raw: RawAmqp, channel: number, queue: string, options: QueueOptions): void {
  const flags = { passive: false, durable: false, exclusive: false, autoDelete: false, nowait: true };
  raw.send(channel, 'queue.declare', { ticket: 0, queue, arguments: EMPTY_TABLE, ...flags, ...options });
}

/** Declares a queue while commits are held, lets the deletions finish, and returns the answer to a passive declare. */
async function declareDuringDeletion(raw: RawAmqp, queue: string, options: QueueOptions): Promise<string> {
  sendDeclaration(raw, 1, queue, options);
  await wasRead(raw);
  releaseCommits();
  // Deletions take no I/O here, so they have ended after this round trip.
  await wasRead(await open());
  return raw.declare(queue, { passive: true });
}

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `q${String(i)}`);

describe.each([
  ['auto-delete', AUTO_DELETE],
  ['exclusive', { exclusive: true }],
])('a client that reconnects at once keeps the %s queues that it declares', (_kind, options) => {
  it.each(Object.entries(ENDINGS))('when %s', async (ending, end) => {
    const queues = names(ending === 'an operator closes it' ? 320 : 3);
    const old = await open();
    await old.declare('kept', { durable: true });
    await subscribe(old, queues, options);
    server.faults.holdCommits = true;
    await end(old);

    const fresh = await open();
    const last = queues.at(-1) ?? '';
    expect(await declareDuringDeletion(fresh, last, options)).toBe(`queue.declare-ok ${last} 0 0`);
    await subscribe(fresh, queues, options);
  });
});

describe('a declaration waits for the deletion of', () => {
  it('the auto-delete queues of a closed channel', async () => {
    const old = await open();
    await subscribe(old, names(3), AUTO_DELETE);
    server.faults.holdCommits = true;
    old.send(1, 'channel.close', CLOSE);
    await wasRead(old);
    expect(await declareDuringDeletion(await open(), 'q2', AUTO_DELETE)).toBe('queue.declare-ok q2 0 0');
  });

  it('an exclusive queue that was still being created when its connection was lost', async () => {
    const old = await open();
    server.faults.holdCommits = true;
    // The exclusive queue is created after the durable one has been committed.
    sendDeclaration(old, 1, 'durable', { durable: true });
    await wasRead(old, 2);
    sendDeclaration(old, 2, 'mine', { exclusive: true });
    await wasRead(old, 3);
    await loseConnection(old);
    expect(await declareDuringDeletion(await open(), 'mine', { exclusive: true })).toBe(
      'queue.declare-ok mine 0 0',
    );
  });

  it('a queue that has expired', async () => {
    const raw = await open();
    const options = { durable: true, arguments: table({ 'x-expires': 1000 }) };
    await raw.declare('idle', options);
    raw.publish('idle', 'deleted with the queue');
    expect(await raw.declare('idle', options)).toBe('queue.declare-ok idle 1 0');
    server.faults.holdCommits = true;
    clock.advance(1000);
    expect(await declareDuringDeletion(raw, 'idle', options)).toBe('queue.declare-ok idle 0 0');
  });

  it('an auto-delete exchange that is bound to another one', async () => {
    const old = await open();
    await subscribe(old, names(3), AUTO_DELETE);
    await old.exchange('upstream', 'fanout', AUTO_DELETE);
    const binding = { ticket: 0, routingKey: '', nowait: false, arguments: EMPTY_TABLE };
    await old.call(1, 'exchange.bind', { ...binding, source: 'upstream', destination: 'events' });
    server.faults.holdCommits = true;
    await loseConnection(old);

    const fresh = await open();
    const declaration = {
      ticket: 0,
      type: 'fanout',
      passive: false,
      internal: false,
      arguments: EMPTY_TABLE,
    };
    fresh.send(1, 'exchange.declare', { ...declaration, ...AUTO_DELETE, exchange: 'upstream', nowait: true });
    await wasRead(fresh);
    releaseCommits();
    await subscribe(fresh, names(3), AUTO_DELETE);
    expect(await fresh.bind('q0', 'upstream', '')).toBe('queue.bind-ok');
  });
});
