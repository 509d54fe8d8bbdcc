import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import type { FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

const LOG = 'amqp.default.s' as ChannelName;
const persistent = { deliveryMode: 2 };

const stream = (args: Parameters<typeof table>[0] = {}) => ({
  durable: true,
  arguments: table({ 'x-queue-type': 'stream', ...args }),
});
const offset = (value: FieldValue) => ({ arguments: new Map([['x-stream-offset', value]]) });
const text = (value: string): FieldValue => ({ tag: 'S', value: Buffer.from(value) });

let clock: ManualClock;
let server: AmqpServer;
let raw: RawAmqp;
beforeEach(async () => {
  clock = new ManualClock();
  server = await startAmqpServer({ clock });
  raw = await RawAmqp.open(server.port);
});
afterEach(async () => {
  await raw.close();
  await server.stop();
  expect(server.logged).toEqual([]);
});

/** Publishes and waits for each confirm. */
async function fill(bodies: readonly string[]): Promise<void> {
  await raw.call(1, 'confirm.select', { nowait: false });
  for (const body of bodies) {
    raw.publish('s', body, { properties: persistent });
    expect(await raw.answer()).toMatch(/^basic\.ack/);
  }
}

const deleteStream = () =>
  raw.call(1, 'queue.delete', { ticket: 0, queue: 's', ifUnused: false, ifEmpty: false, nowait: false });

const bodiesOf = (answers: readonly string[]): readonly string[] =>
  answers.map((answer) => /"([^"]*)"/.exec(answer)?.[1] ?? answer);

async function read(port: number, where: ReturnType<typeof offset>): Promise<readonly string[]> {
  const reader = await RawAmqp.open(port);
  await reader.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 100, global: false });
  await reader.consume('s', 't', where);
  const answers = await reader.rest();
  await reader.close();
  return bodiesOf(answers);
}

describe('a stream with x-stream-initial-offset', () => {
  const from = (value: bigint) => ({
    durable: true,
    arguments: new Map(stream().arguments).set('x-stream-initial-offset', { tag: 'l', value }),
  });

  it.each([700n, 2n ** 62n - 1n])('numbers its messages from %s', async (first) => {
    await raw.declare('s', from(first));
    await fill(['a', 'b', 'c']);
    expect(await read(server.port, offset({ tag: 'l', value: first + 1n }))).toEqual(['b', 'c']);
    expect(await read(server.port, offset({ tag: 'l', value: 1n }))).toEqual(['a', 'b', 'c']);
    await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: false });
    await raw.consume('s', 't', offset(text('last')));
    expect(await raw.answer()).toContain(String(first + 2n));
  });

  it.each([
    ['a negative offset', from(-1n), 'value_negative'],
    ['an offset that is too large', from(2n ** 62n), 'value_too_large'],
    ['another offset than before', from(2n ** 62n - 2n), 'inequivalent arg'],
    ['no offset after one', stream(), 'inequivalent arg'],
  ])('refuses %s', async (_, declaration, why) => {
    if (why === 'inequivalent arg') await raw.declare('s', from(2n ** 62n - 1n));
    expect(await raw.declare('s', declaration)).toMatch(new RegExp(`^CH 406 .*${why}`));
  });

  it('is the only type of queue that takes the argument', async () => {
    const declaration = { arguments: table({ 'x-stream-initial-offset': 1 }) };
    expect(await raw.declare('q', declaration)).toMatch(/^CH 406 .*rabbit_classic_queue/);
  });
});

describe('a stream', () => {
  it(
    'keeps its messages and their offsets over a restart, and other protocols read it as a log',
    ONE_NODE,
    async () => {
      await raw.declare('s', stream());
      await fill(['a', 'b', 'c']);
      expect(server.broker.logStats(LOG)?.events).toBe(3);
      const second = await startAmqpServer({
        clock,
        journal: new MemoryJournal({ image: server.journal.image() }),
      });
      expect(await read(second.port, offset({ tag: 'l', value: 1n }))).toEqual(['b', 'c']);
      const events = await second.broker.readLog({ channel: LOG, fromSequence: 1, max: 10 });
      expect(events.map(({ message }) => Buffer.from(message.body).toString())).toEqual(['a', 'b', 'c']);
      const again = await RawAmqp.open(second.port);
      expect(await again.declare('s', stream())).toBe('queue.declare-ok s 3 0');
      expect(await again.declare('s', { durable: true })).toContain("inequivalent arg 'x-queue-type'");
      await again.close();
      await second.stop();
    },
  );

  it('is read from a timestamp, or from an interval before now', async () => {
    await raw.declare('s', stream());
    await fill(['old']);
    clock.advance(7_200_000);
    const seconds = BigInt(Math.floor(clock.now() / 1000));
    await fill(['new']);
    expect(await read(server.port, offset(text('1h')))).toEqual(['new']);
    expect(await read(server.port, offset(text('3h')))).toEqual(['old', 'new']);
    expect(await read(server.port, offset({ tag: 'T', value: seconds - 1n }))).toEqual(['new']);
  });

  it('drops messages beyond its age or size limit', async () => {
    await raw.declare('s', stream({ 'x-max-age': '1h' }));
    await fill(['old']);
    clock.advance(3_700_000);
    await fill(['new']);
    expect(await read(server.port, offset(text('first')))).toEqual(['new']);
    await deleteStream();
    expect(server.broker.logStats(LOG)).toBeUndefined();
    await raw.declare('s', stream({ 'x-max-length-bytes': 1_000 }));
    await fill(['x'.repeat(60).padEnd(990, '.'), 'kept']);
    expect(await read(server.port, offset(text('first')))).toEqual(['kept']);
  });

  it('refuses invalid arguments', async () => {
    for (const age of ['soon', '5', '1w']) {
      expect(await raw.declare('s', stream({ 'x-max-age': age }))).toBe(
        "CH 406 PRECONDITION_FAILED - invalid arg 'x-max-age' for queue 's' in vhost '/': invalid_max_age [50.10]",
      );
      await raw.call(1, 'channel.open', { reserved1: '' });
    }
    await raw.declare('s', stream());
    for (const bad of [text('sometime'), { tag: 't', value: true } as const]) {
      await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 5, global: false });
      expect(await raw.consume('s', 't', offset(bad))).toMatch(/^CH 406 .*invalid arg 'x-stream-offset'/);
      await raw.call(1, 'channel.open', { reserved1: '' });
    }
  });

  it('delivers only within its credit, also with a shared prefetch and after a pause', async () => {
    await raw.declare('s', stream());
    await fill(['0', '1', '2', '3', '4', '5']);
    const reader = await RawAmqp.open(server.port);
    await reader.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 5, global: false });
    await reader.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 2, global: true });
    expect(await reader.consume('s', 't', offset(text('first')))).toBe('basic.consume-ok t');
    expect(bodiesOf(await reader.rest())).toEqual(['0', '1']);
    await reader.call(1, 'channel.flow', { active: false });
    reader.send(1, 'basic.ack', { deliveryTag: 2, multiple: true });
    expect(await reader.rest()).toEqual([]);
    expect(await reader.call(1, 'channel.flow', { active: true })).toBe('channel.flow-ok true');
    expect(bodiesOf(await reader.rest())).toEqual(['2', '3']);
    expect(await reader.call(1, 'basic.recover', { requeue: true })).toBe('basic.recover-ok');
    reader.send(1, 'basic.ack', { deliveryTag: 0, multiple: true });
    expect(bodiesOf(await reader.rest())).toEqual(['4', '5']);
    await reader.close();
  });

  it('cancels its consumers when it is deleted', async () => {
    await raw.declare('s', stream());
    const reader = await RawAmqp.open(server.port);
    await reader.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 5, global: false });
    await reader.consume('s', 't');
    await deleteStream();
    expect(await reader.answer()).toBe('basic.cancel t true');
    raw.publish('s', 'nowhere', { mandatory: true });
    expect(await raw.answer()).toMatch(/^basic\.return 312 NO_ROUTE/);
    await reader.close();
  });

  it('takes dead letters', async () => {
    await raw.declare('s', stream());
    const args = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 's' };
    await raw.declare('q', { arguments: table(args) });
    raw.publish('q', 'dies');
    await raw.get('q', false);
    raw.send(1, 'basic.reject', { deliveryTag: 1, requeue: false });
    await raw.declare('q', { arguments: table(args) });
    expect(await read(server.port, offset(text('first')))).toEqual(['dies']);
  });

  it("stores its messages at a transaction's commit, and never requeues deliveries", async () => {
    await raw.declare('s', stream());
    await raw.declare('q', { durable: true });
    await raw.call(1, 'tx.select', {});
    raw.publish('s', 'first', { properties: persistent });
    raw.publish('q', 'queued', { properties: persistent });
    await raw.roundTrip();
    expect(await read(server.port, offset(text('first')))).toEqual([]);
    expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
    expect(await read(server.port, offset(text('first')))).toEqual(['first']);
    expect(server.broker.queueStats('amqp.default.q' as ChannelName)?.ready).toBe(1);
    await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 5, global: false });
    await raw.consume('s', 't', offset(text('first')));
    expect(bodiesOf([await raw.answer()])).toEqual(['first']);
    raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
    expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
  });

  it('holds publishes while the disk is nearly full, and stores each once', ONE_NODE, async () => {
    await raw.declare('s', stream());
    await raw.declare('q', { durable: true });
    for (const queue of ['s', 'q']) await raw.bind(queue, 'amq.fanout', '');
    await raw.call(1, 'confirm.select', { nowait: false });
    server.faults.lowSpace = true;
    raw.publish('', 'held', { exchange: 'amq.fanout', properties: persistent });
    expect(await raw.answer()).toMatch(/^connection\.blocked/);
    server.faults.lowSpace = false;
    clock.advance(200);
    expect(await raw.answer()).toBe('basic.ack 1 false');
    expect(await raw.answer()).toBe('connection.unblocked');
    expect(server.broker.logStats(LOG)?.events).toBe(1);
    expect(server.broker.queueStats('amqp.default.q' as ChannelName)?.ready).toBe(1);
  });
});

describe('x-delay to a stream', () => {
  const first = offset(text('first'));
  const after = (ms: number) => ({ properties: { headers: table({ 'x-delay': ms }) } });
  const restarted = () =>
    startAmqpServer({ clock, journal: new MemoryJournal({ image: server.journal.image() }) });

  /** Reads the stream once `last` is in it. A message that is due is appended in the background. */
  async function readAfter(last: string): Promise<readonly string[]> {
    await expect.poll(() => read(server.port, first)).toContain(last);
    return read(server.port, first);
  }

  async function delay(body: string, ms: number): Promise<void> {
    raw.publish('s', body, after(ms));
    expect(await raw.answer()).toMatch(/^basic\.ack/);
  }

  beforeEach(() => raw.declare('s', stream()).then(() => undefined));

  it('appends each message when it is due, and keeps the order of those due together', async () => {
    await fill([]);
    await delay('late', 9_000);
    for (const body of ['a', 'b', 'c']) await delay(body, 5_000);
    await delay('now', 0);
    clock.advance(4_900);
    expect(await read(server.port, first)).toEqual(['now']);
    clock.advance(200);
    expect(await readAfter('c')).toEqual(['now', 'a', 'b', 'c']);
    clock.advance(4_000);
    expect(await readAfter('late')).toEqual(['now', 'a', 'b', 'c', 'late']);
  });

  it('keeps delayed messages across a restart, even if they became due meanwhile', ONE_NODE, async () => {
    await fill([]);
    await delay('b', 2_000);
    await delay('a', 1_000);
    await delay('c', 60_000);
    const journal = new MemoryJournal({ image: server.journal.image() });
    clock.advance(3_000);
    const second = await startAmqpServer({ clock, journal });
    clock.advance(2_000);
    await expect.poll(() => read(second.port, first)).toEqual(['a', 'b']);
    clock.advance(60_000);
    await expect.poll(() => read(second.port, first)).toEqual(['a', 'b', 'c']);
    await second.stop();
  });

  it.each([
    ['s', 'q'],
    ['q', 's'],
  ])('delays for a queue of the same publish too (%s, %s), in a transaction', async (key, other) => {
    await raw.declare('q', { durable: true });
    await raw.call(1, 'tx.select', {});
    const headers = new Map(table({ 'x-delay': 1_000 })).set('CC', { tag: 'A', value: [text(other)] });
    raw.publish(key, 'both', { properties: { ...persistent, headers } });
    await raw.call(1, 'tx.commit', {});
    expect([await raw.declare('q', { passive: true }), await read(server.port, first)]).toEqual([
      'queue.declare-ok q 0 0',
      [],
    ]);
    clock.advance(1_100);
    expect([await raw.declare('q', { passive: true }), await readAfter('both')]).toEqual([
      'queue.declare-ok q 1 0',
      ['both'],
    ]);
  });

  it('syncs a delayed message whatever its delivery mode, as the stream would', ONE_NODE, async () => {
    await fill([]);
    const append = vi.spyOn(server.journal, 'append');
    await delay('transient', 1_000);
    expect(append.mock.calls.map(([, synced]) => synced)).toEqual([true]);
  });

  it('leaves nothing behind a stream that is deleted', async () => {
    await fill([]);
    await delay('a', 1_000);
    await deleteStream();
    expect(server.broker.queues('')).toEqual([]);
  });

  it('takes over an existing queue that has the name of its delay queue', async () => {
    const channel = `${LOG}:delayed` as ChannelName;
    await deleteStream();
    await server.broker.change([{ do: 'create-queue', channel }]);
    await raw.declare('s', stream());
    await fill([]);
    await delay('a', 1_000);
    clock.advance(1_100);
    expect(await readAfter('a')).toEqual(['a']);
  });

  it('is refused while the delay queue is missing, which the next start recreates', ONE_NODE, async () => {
    const channel = `${LOG}:delayed` as ChannelName;
    await server.broker.change([{ do: 'delete-queue', channel }]);
    await fill([]);
    raw.publish('s', 'a', after(1_000));
    expect(await raw.answer()).toMatch(/^basic\.nack/);
    const second = await restarted();
    expect(second.broker.queues('')).toEqual([channel]);
    await second.stop();
  });
});
