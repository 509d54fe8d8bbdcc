import amqplib from 'amqplib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';
import { text, until } from './probes/probe.ts';

/** Bugs of other brokers that involve time, restarts and repeated dead-lettering. */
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

/** Stops the broker abruptly and starts a new one from what is stored. */
async function restarted(): Promise<void> {
  const image = server.journal.image();
  await raw.close();
  await server.stop();
  server = await startAmqpServer({ clock, journal: new MemoryJournal({ image }) });
  raw = await RawAmqp.open(server.port);
}

const toQueue = (queue: string) => ({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': queue });
const withHeaders = (headers: ReadonlyMap<string, FieldValue>) => ({ properties: { headers } });

/** Gets the next message of a queue and rejects it. */
async function rejectNext(queue: string): Promise<string> {
  const got = await until(raw, queue, false);
  const tag = Number(/#(\d+)/.exec(got)?.[1]);
  raw.send(1, 'basic.reject', { deliveryTag: tag, requeue: false });
  return got;
}

/** `queue reason count` for each `x-death` entry, and the first death. */
function deathsOf(answer: string): readonly string[] {
  const deaths = [...answer.matchAll(/F\[(.*?)\]/g)].map(([, entry = '']) => {
    const field = (name: string): string => new RegExp(`\\b${name}:[lS]"?([\\w.-]+)`).exec(entry)?.[1] ?? '?';
    return `${field('queue')} ${field('reason')} ${field('count')}`;
  });
  return [...deaths, `first ${/x-first-death-queue:S"([^"]*)"/.exec(answer)?.[1] ?? '?'}`];
}

describe('an exclusive consumer', () => {
  it('releases its queue when its socket closes', async () => {
    await raw.declare('e.q', { durable: true });
    const holder = await RawAmqp.open(server.port);
    await holder.consume('e.q', 'owner', { exclusive: true });
    expect(await raw.consume('e.q', 'next')).toMatch(
      /^CH 403 ACCESS_REFUSED - queue 'e.q' .* in exclusive use/,
    );
    await raw.call(1, 'channel.open', { reserved1: '' });
    await holder.close();
    await expect.poll(() => raw.declare('e.q', { passive: true })).toBe('queue.declare-ok e.q 0 0');
    expect(await raw.consume('e.q', 'next', { exclusive: true })).toBe('basic.consume-ok next');
  });

  it('does not hold its queue after a restart', ONE_NODE, async () => {
    await raw.declare('e.q', { durable: true });
    await raw.consume('e.q', 'owner', { exclusive: true });
    await restarted();
    expect(await raw.consume('e.q', 'next')).toBe('basic.consume-ok next');
  });
});

it('a message expires behind one that does not, once that one is gone', async () => {
  await raw.declare('b.exp');
  raw.publish('b.exp', 'stays');
  raw.publish('b.exp', 'expires', { properties: { expiration: '30' } });
  expect(await raw.get('b.exp')).toBe('get-ok #1 /b.exp +1 "stays"');
  clock.advance(120);
  expect(await raw.declare('b.exp')).toBe('queue.declare-ok b.exp 0 0');
});

describe('a queue that expires', () => {
  it('starts its idle time when its last consumer leaves, however long that consumer stayed', async () => {
    await raw.declare('x.q', { arguments: table({ 'x-expires': 60_000 }) });
    await raw.consume('x.q', 't');
    clock.advance(600_000);
    await raw.call(1, 'basic.cancel', { consumerTag: 't', nowait: false });
    clock.advance(59_000);
    // Asks the broker directly, because a passive declaration would restart the idle time.
    expect(server.broker.queues('amqp.')).toEqual(['amqp.default.x.q']);
    clock.advance(2_000);
    await expect.poll(() => server.broker.queues('amqp.')).toEqual([]);
  });
});

describe('x-death entries', () => {
  it('are not added for a delay in a delayed exchange', async () => {
    await raw.exchange('d.later', 'x-delayed-message', { arguments: table({ 'x-delayed-type': 'direct' }) });
    const dlx = { 'x-dead-letter-exchange': 'd.later', 'x-dead-letter-routing-key': 'd.end' };
    await raw.declare('d.src', { arguments: table(dlx) });
    await raw.declare('d.end');
    await raw.bind('d.end', 'd.later', 'd.end');
    const headers = new Map<string, FieldValue>([['x-delay', { tag: 'I', value: 5_000 }]]);
    raw.publish('d.src', 'dies', withHeaders(headers));
    // This round trip ensures that the broker has handled the previous command.
    await raw.declare('d.src', { passive: true });
    clock.advance(6_000);
    await rejectNext('d.src');
    await raw.declare('d.end', { passive: true });
    clock.advance(6_000);
    const got = await until(raw, 'd.end', false);
    expect(deathsOf(got)).toEqual(['d.src rejected 1', 'first d.src']);
    expect(got).toMatch(/^get-ok #2 d\.later\/d\.end /);
  });

  it('keep the first death, but start again when a client republishes the message', async () => {
    await raw.declare('d.end');
    await raw.declare('d.two', { arguments: table(toQueue('d.end')) });
    await raw.declare('d.one', { arguments: table(toQueue('d.two')) });
    raw.publish('d.one', 'dies');
    await rejectNext('d.one');
    await rejectNext('d.two');
    expect(deathsOf(await until(raw, 'd.end'))).toEqual([
      'd.two rejected 1',
      'd.one rejected 1',
      'first d.one',
    ]);
    const trail = (queue: string, count: bigint): FieldValue => ({
      tag: 'F',
      value: new Map<string, FieldValue>([
        ['count', { tag: 'l', value: count }],
        ['reason', text('rejected')],
        ['queue', text(queue)],
      ]),
    });
    const headers = new Map<string, FieldValue>([
      ['x-death', { tag: 'A', value: [trail('d.two', 1n), trail('d.one', 4n)] }],
      ['x-first-death-queue', text('d.one')],
    ]);
    raw.publish('d.two', 'again', withHeaders(headers));
    await rejectNext('d.two');
    expect(deathsOf(await until(raw, 'd.end'))).toEqual(['d.two rejected 1', 'first d.two']);
  });

  it('are replaced when a client sends invalid ones', async () => {
    await raw.declare('d.end');
    await raw.declare('d.odd', { arguments: table(toQueue('d.end')) });
    const entry: FieldValue = {
      tag: 'F',
      value: new Map<string, FieldValue>([
        ['count', text('three')],
        ['reason', { tag: 'I', value: 7 }],
        ['queue', { tag: 't', value: true }],
        ['routing-keys', text('k')],
        ['time', text('noon')],
        ['exchange', { tag: 'V', value: null }],
      ]),
    };
    let headers = new Map<string, FieldValue>([['x-death', { tag: 'A', value: [entry, text('x')] }]]);
    // Republish the received message three times. In the reported bug, the third time crashed the
    // queue.
    for (let death = 1; death <= 3; death++) {
      raw.publish('d.odd', `dies ${String(death)}`, withHeaders(headers));
      await rejectNext('d.odd');
      const got = await until(raw, 'd.end');
      expect(got).toContain(`"dies ${String(death)}"`);
      expect(deathsOf(got)).toEqual(['d.odd rejected 1', 'first d.odd']);
      const own: FieldValue = {
        tag: 'F',
        value: new Map<string, FieldValue>([
          ['count', { tag: 'l', value: BigInt(death) }],
          ['reason', text('rejected')],
          ['queue', text('d.odd')],
        ]),
      };
      headers = new Map([['x-death', { tag: 'A', value: [own, entry] }]]);
    }
  });
});

describe('delayed messages', () => {
  it('are each delivered at their own time, however many there are', async () => {
    await raw.exchange('l.x', 'x-delayed-message', { arguments: table({ 'x-delayed-type': 'fanout' }) });
    await raw.declare('l.q');
    await raw.bind('l.q', 'l.x', '');
    const count = 500;
    // The delays are shuffled, because 7 and 500 are coprime.
    const delayOf = (i: number): number => 1_000 + ((i * 7) % count) * 10;
    for (let i = 0; i < count; i++) {
      const headers = new Map<string, FieldValue>([['x-delay', { tag: 'I', value: delayOf(i) }]]);
      raw.publish('', String(delayOf(i)), { exchange: 'l.x', properties: { headers } });
    }
    expect(await raw.declare('l.q', { passive: true })).toBe('queue.declare-ok l.q 0 0');
    const began = clock.now();
    await raw.consume('l.q', 't', { noAck: true });
    const got: number[] = [];
    for (const until of [999, 1_000, 2_495, 4_000, 5_990]) {
      clock.advance(began + until - clock.now());
      const due = Array.from({ length: count }, (_, i) => delayOf(i)).filter(
        (delay) => delay <= until,
      ).length;
      const take = async (): Promise<number> => {
        for (const answer of await raw.rest()) got.push(Number(/"(\d+)"/.exec(answer)?.[1]));
        return got.length;
      };
      await expect.poll(take, { message: `after ${until} ms` }).toBe(due);
    }
    expect(got).toEqual(got.toSorted((a, b) => a - b));
  });
});

describe('heartbeats', () => {
  it('count any incoming bytes, so a client that only publishes stays connected', async () => {
    const busy = await RawAmqp.open(server.port, { heartbeat: 10 });
    await busy.declare('h.q');
    for (let second = 0; second < 120; second += 5) {
      busy.publish('h.q', 'x');
      // This follows the publish on the same socket, so its answer proves that the publish was
      // read.
      let answer = '';
      busy.send(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 0, global: false });
      do answer = await busy.answer();
      while (answer === 'heartbeat');
      expect(answer).toBe('basic.qos-ok');
      clock.advance(5_000);
    }
    await busy.close();
  });

  it('are disabled when both sides choose 0', async () => {
    const silent = await RawAmqp.open(server.port, { heartbeat: 0 });
    clock.advance(86_400_000);
    expect(await silent.rest()).toEqual([]);
    await silent.close();
  });
});

it('the server announces its product, a dotted version and its capabilities', async () => {
  const connection = await amqplib.connect(server.url);
  const { serverProperties } = connection.connection;
  expect(serverProperties).toMatchObject({
    product: 'RabbitMQ',
    version: expect.stringMatching(/^\d+\.\d+\.\d+$/),
  });
  expect(serverProperties['capabilities']).toMatchObject({
    publisher_confirms: true,
    exchange_exchange_bindings: true,
    'basic.nack': true,
    consumer_cancel_notify: true,
    'connection.blocked': true,
    authentication_failure_close: true,
  });
  await connection.close();
});
