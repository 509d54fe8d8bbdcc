import { connect as connectAmqplib, type ConsumeMessage } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { RabbitMqVersion } from '../../../src/connectors/amqp/rabbitmq-versions.ts';
import type { FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { metricsOf, startServer, urlOf } from '../../support/broker/server.ts';
import { startStrictServer } from '../../support/broker/strict.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { ONE_NODE, startAmqpServer, type AmqpServerOptions } from './amqp-server.ts';

const NOW = 1_800_000_000_000;
const QUORUM = { 'x-queue-type': 'quorum' };
const TO_DEAD = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' };

async function connect(port: number) {
  const raw = await RawAmqp.open(port);
  const takeAll = async (queue: string): Promise<string> => {
    const body = /"(.*?)"/.exec(await raw.get(queue))?.[1];
    return body === undefined ? '' : `${body} ${await takeAll(queue)}`.trim();
  };
  return {
    raw,
    takeAll,
    declare: (queue: string, args: Parameters<typeof table>[0] = {}) =>
      raw.declare(queue, { durable: true, arguments: table(args) }),
    count: async (queue: string) => Number((await raw.declare(queue, { passive: true })).split(' ')[2]),
    deleteIfEmpty: (queue: string) =>
      raw.call(1, 'queue.delete', { ticket: 0, queue, ifUnused: false, ifEmpty: true, nowait: false }),
  };
}

async function start(rabbitmqVersion: RabbitMqVersion | undefined, options: AmqpServerOptions = {}) {
  const server = await startAmqpServer({
    ...options,
    config: { ...(rabbitmqVersion && { rabbitmqVersion }), ...options.config },
  });
  const client = await connect(server.port);
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= client.raw.close().then(() => server.stop()));
  onTestFinished(stop);
  const stored = async () => {
    await stop();
    return { ...options, journal: new MemoryJournal({ image: server.journal.image() }) };
  };
  return { ...client, server, stored };
}

async function restarted(from: Awaited<ReturnType<typeof start>>, version: RabbitMqVersion | undefined) {
  return start(version, await from.stored());
}

describe('if-empty', () => {
  it.each([
    [undefined, {}, /^CH 406/],
    ['4.2', {}, /^queue.delete-ok 0/],
    ['4.2', QUORUM, /^CH 406/],
  ] as const)(
    'of %s with %o answers for an unacknowledged message with %s',
    async (version, args, wanted) => {
      const { raw, declare, deleteIfEmpty } = await start(version);
      await declare('jobs', args);
      raw.publish('jobs', 'held');
      expect(await raw.get('jobs', false)).toContain('held');
      expect(await deleteIfEmpty('jobs')).toMatch(wanted);
    },
  );

  it.each([{}, { 'x-delay': 60_000 }])(
    'keeps a queue with a waiting message that has %o',
    async (headers) => {
      const { raw, declare, deleteIfEmpty } = await start('4.2');
      await declare('jobs');
      raw.publish('jobs', 'held');
      await raw.get('jobs', false);
      raw.publish('jobs', 'waiting', { properties: { headers: table(headers) } });
      expect(await deleteIfEmpty('jobs')).toMatch(/^CH 406/);
    },
  );

  it('counts and traces what it drops', async () => {
    const config = { trace: { enable: true }, connectors: { amqp: { rabbitmqVersion: '4.2' } } } as const;
    const { running } = await startStrictServer(false, { connectors: ['amqp'], config });
    const { raw, declare, deleteIfEmpty } = await connect(running.address('amqp').port);
    onTestFinished(() => raw.close());
    await declare('jobs');
    raw.publish('jobs', 'held');
    await raw.get('jobs', false);
    await deleteIfEmpty('jobs');
    expect(await metricsOf(running)).toMatch(/^polymq_messages_dropped_total{.*"deleted".*} 1$/m);
    expect(
      await (await fetch(`${urlOf(running, 'api')}/api/v1/trace?channel=amqp.default.jobs`)).text(),
    ).toContain('the queue was deleted');
  });
});

it.each([
  [undefined, 'matched unmatched'],
  ['3.13', 'unmatched'],
] as const)('an alternate exchange of %s gets: %s', async (version, wanted) => {
  const { raw, declare, takeAll } = await start(version);
  await raw.exchange('first', 'direct', { arguments: table({ 'alternate-exchange': 'amq.fanout' }) });
  await raw.exchange('second', 'fanout');
  const binding = { ticket: 0, source: 'first', destination: 'second', nowait: false, arguments: table({}) };
  await raw.call(1, 'exchange.bind', { ...binding, routingKey: 'matched' });
  await declare('rest');
  await raw.bind('rest', 'amq.fanout', '');
  for (const key of ['matched', 'unmatched']) raw.publish(key, key, { exchange: 'first' });
  expect(await takeAll('rest')).toBe(wanted);
});

describe('a time to live on each message', ONE_NODE, () => {
  async function withRetries(version: RabbitMqVersion | undefined, args = {}) {
    const clock = new ManualClock(NOW);
    const started = await start(version, { clock });
    await started.declare('dead');
    await started.declare('retry', { ...TO_DEAD, ...args });
    return { ...started, clock };
  }

  it.each([
    [undefined, {}, 'short', 'long'],
    ['4.2', {}, '', 'long short'],
    ['4.2', QUORUM, '', 'long short'],
    ['4.3', QUORUM, '', 'long short'],
  ] as const)("of %s with %o dead-letters '%s' and then '%s'", async (version, args, first, then) => {
    const { raw, clock, count, takeAll } = await withRetries(version, args);
    raw.publish('retry', 'long', { properties: { expiration: '5000' } });
    raw.publish('retry', 'short', { properties: { expiration: '1000' } });
    expect(await count('retry')).toBe(2);
    clock.advance(4999);
    expect(await takeAll('dead')).toBe(first);
    clock.advance(1);
    expect(await takeAll('dead')).toBe(then);
  });

  it.each([
    ['4.2', 2],
    ['4.3', 1],
  ] as const)(
    'of %s leaves %i messages if the first of a lower priority expires',
    async (version, wanted) => {
      const { raw, clock, count } = await withRetries(version, QUORUM);
      raw.publish('retry', 'high', { properties: { priority: 9 } });
      raw.publish('retry', 'low', { properties: { expiration: '1000' } });
      expect(await count('retry')).toBe(2);
      clock.advance(1000);
      expect(await count('retry')).toBe(wanted);
    },
  );

  it('ends for a requeued message when the one before it is taken', async () => {
    const { raw, clock, count, takeAll } = await withRetries('4.2');
    raw.publish('retry', 'head');
    raw.publish('retry', 'late', { properties: { expiration: '1000' } });
    for (let i = 0; i < 2; i++) await raw.get('retry', false);
    clock.advance(1000);
    raw.send(1, 'basic.nack', { deliveryTag: 2, multiple: true, requeue: true });
    expect(await count('retry')).toBe(2);
    expect(await raw.get('retry')).toContain('+0 "head"');
    expect(await takeAll('dead')).toBe('late');
  });

  it('lets a burst of dead letters pass a small queue in which they expire at once', async () => {
    const limit = { 'x-max-length': 1, 'x-overflow': 'reject-publish' };
    const { raw, declare, takeAll } = await withRetries('4.2', { ...limit, 'x-message-ttl': 0 });
    await declare('jobs', { ...TO_DEAD, 'x-dead-letter-routing-key': 'retry' });
    for (const body of 'ab') raw.publish('jobs', body);
    for (let i = 0; i < 2; i++) await raw.get('jobs', false);
    raw.send(1, 'basic.nack', { deliveryTag: 2, multiple: true, requeue: false });
    expect(await takeAll('dead')).toBe('a b');
  });

  it('follows a change of the version in a stored classic queue', async () => {
    const first = await withRetries(undefined);
    const second = await restarted(first, '4.2');
    second.raw.publish('retry', 'head');
    second.raw.publish('retry', 'late', { properties: { expiration: '0' } });
    expect(await second.count('retry')).toBe(2);
    const third = await restarted(second, undefined);
    first.clock.advance(1100);
    expect(await third.takeAll('dead')).toBe('late');
  });
});

describe.each([true, false])('with the points of quorum queues enforced: %s', (isEnforced) => {
  async function startWithPoints() {
    const { running, warned } = await startStrictServer(isEnforced, { connectors: ['amqp'] });
    const client = await connect(running.address('amqp').port);
    onTestFinished(() => client.raw.close());
    return { ...client, running, warned };
  }

  it('deletes with if-empty', async () => {
    const { declare, deleteIfEmpty, warned } = await startWithPoints();
    await declare('jobs', QUORUM);
    expect(await deleteIfEmpty('jobs')).toMatch(isEnforced ? /^CONN 540/ : /^queue.delete-ok/);
    expect(warned).toEqual(isEnforced ? [] : ['rabbitmq-quorum-conditional-delete']);
  });

  it("leaves the admin API's ifEmpty alone", async () => {
    const { declare, running, warned } = await startWithPoints();
    await declare('jobs', QUORUM);
    const id = encodeURIComponent('%2F/jobs');
    const url = `${urlOf(running, 'api')}/api/v1/resources/amqp-queue/${id}?ifEmpty=true`;
    expect([(await fetch(url, { method: 'DELETE' })).ok, warned]).toEqual([true, []]);
  });

  it('overflows by reject-publish-dlx', async () => {
    const { raw, declare, takeAll, warned } = await startWithPoints();
    await declare('jobs', { ...QUORUM, 'x-max-length': 1, 'x-overflow': 'reject-publish-dlx' });
    for (const body of ['old', 'new']) raw.publish('jobs', body);
    expect(await takeAll('jobs')).toBe(isEnforced ? 'new' : 'old');
    expect(warned).toEqual(isEnforced ? [] : ['rabbitmq-quorum-reject-publish-dlx']);
  });
});

it.each([
  ['4.2', {}, 1],
  ['4.3', {}, 0],
  ['4.3', QUORUM, 1],
] as const)(
  'a consumer timeout of %s with %o requeues %i messages',
  ONE_NODE,
  async (version, args, wanted) => {
    const clock = new ManualClock(NOW);
    const { raw, server, declare } = await start(version, { clock });
    await declare('jobs', { ...args, 'x-consumer-timeout': 1000 });
    raw.publish('jobs', 'slow');
    await raw.get('jobs', false);
    clock.advance(1000);
    const other = await connect(server.port);
    expect(await other.count('jobs')).toBe(wanted);
    await other.raw.close();
  },
);

it.each([
  ['4.2', 'overdue in-time'],
  ['4.3', 'overdue'],
] as const)(
  "a consumer timeout of %s takes back the consumer's messages '%s'",
  ONE_NODE,
  async (version, wanted) => {
    const clock = new ManualClock(NOW);
    const { raw, server, declare } = await start(version, {
      clock,
      config: { serverVersion: `${version}.0` },
    });
    await declare('jobs', { ...QUORUM, 'x-consumer-timeout': 1000 });
    const connection = await connectAmqplib(`amqp://127.0.0.1:${server.port}`);
    const channel = await connection.createChannel();
    const held: (ConsumeMessage | null)[] = [];
    await channel.consume('jobs', (message) => held.push(message));
    for (const [i, body] of ['overdue', 'in-time'].entries()) {
      raw.publish('jobs', body);
      await expect.poll(() => held).toHaveLength(i + 1);
      await channel.checkQueue('jobs');
      clock.advance(600);
    }
    await expect.poll(() => held.at(-1)).toBeNull();
    channel.ackAll();
    const again: string[] = [];
    for (let message; (message = await channel.get('jobs', { noAck: true }));)
      again.push(String(message.content));
    expect(again.join(' ')).toBe(wanted);
    await connection.close();
  },
);

describe('x-modulus-hash', () => {
  it.each([undefined, '4.2'] as const)('is unknown in %s', async (version) => {
    const { raw } = await start(version);
    expect(await raw.exchange('shards', 'x-modulus-hash')).toContain('unknown exchange type');
  });

  it('is imported and listed by the management API', async () => {
    const amqp = { managementEnable: true, managementPort: 0, rabbitmqVersion: '4.3' } as const;
    const server = await startServer({ connectors: ['amqp'], config: { connectors: { amqp } } });
    onTestFinished(() => server.stop(0));
    const call = async (path: string, more?: RequestInit) => {
      const headers = { authorization: `Basic ${btoa('guest:guest')}` };
      return (await fetch(`${urlOf(server, 'amqp-management')}/api/${path}`, { headers, ...more })).text();
    };
    const exchanges = [{ name: 'shards', vhost: '/', type: 'x-modulus-hash', durable: true }];
    await call('definitions', { method: 'POST', body: JSON.stringify({ exchanges }) });
    expect(await call('exchanges/%2F/shards')).toContain('x-modulus-hash');
    expect(await call('overview')).toContain('x-modulus-hash');
  });

  it('gives each key one queue, whatever the order of binding', async () => {
    const { raw, declare, takeAll } = await start('4.3');
    const keys = Array.from({ length: 20 }, (_, i) => `k${i}`);
    const shares: string[][] = [];
    for (const exchange of ['abc', 'cab']) {
      await raw.exchange(exchange, 'x-modulus-hash', { durable: true });
      for (const queue of exchange) {
        await declare(queue);
        await raw.bind(queue, exchange, 'any key');
      }
      for (const key of keys)
        raw.publish(key, key, { exchange, properties: { headers: table({ CC: keys }) } });
      shares.push([await takeAll('a'), await takeAll('b'), await takeAll('c')]);
    }
    expect(shares[1]).toEqual(shares[0]);
    expect(shares[0]!.flatMap((share) => share.split(' ')).sort()).toEqual(keys.sort());
  });
});

describe('a delayed message in a quorum queue of 4.4', ONE_NODE, () => {
  const time: FieldValue = { tag: 'l', value: BigInt(NOW + 2000) };
  const LATER = { properties: { headers: new Map([['x-opt-delivery-time', time]]) } };

  async function withQueue(args = {}, version: RabbitMqVersion = '4.4') {
    const clock = new ManualClock(NOW);
    const started = await start(version, { clock });
    await started.declare('dead');
    await started.declare('jobs', { ...QUORUM, ...TO_DEAD, ...args });
    return { ...started, clock };
  }

  it('takes room, also after a restart', async () => {
    const first = await withQueue({ 'x-max-length': 2, 'x-overflow': 'reject-publish' });
    first.raw.publish('jobs', 'a', LATER);
    await first.count('jobs');
    const { raw, count, takeAll } = await restarted(first, '4.4');
    for (const body of 'bc') raw.publish('jobs', body, LATER);
    expect(await count('jobs')).toBe(0);
    first.clock.advance(2000);
    expect(await takeAll('jobs')).toBe('a b');
    for (const body of 'de') raw.publish('jobs', body);
    expect(await takeAll('jobs')).toBe('d e');
  });

  it('pushes out a ready message', async () => {
    const { raw, count, takeAll } = await withQueue({ 'x-max-length': 1 });
    raw.publish('jobs', 'ready');
    expect(await count('jobs')).toBe(1);
    raw.publish('jobs', 'delayed', LATER);
    expect([await takeAll('jobs'), await takeAll('dead')]).toEqual(['', 'ready']);
  });

  it('ages while it waits', async () => {
    const { raw, clock, count, takeAll } = await withQueue({ 'x-message-ttl': 1000 });
    await raw.consume('jobs', 'c');
    raw.publish('jobs', 'old', LATER);
    await count('jobs');
    clock.advance(2000);
    expect(await takeAll('dead')).toBe('old');
  });

  it('goes first when it is due, unlike one with x-delay', async () => {
    const { raw, clock, count, takeAll } = await withQueue({ 'x-max-length': 3 });
    raw.publish('jobs', 'plug-in', { properties: { headers: table({ 'x-delay': 1000 }) } });
    raw.publish('jobs', 'due', LATER);
    raw.publish('jobs', 'backlog', { properties: { priority: 31 } });
    expect(await count('jobs')).toBe(1);
    clock.advance(2000);
    expect(await takeAll('jobs')).toBe('due backlog plug-in');
  });

  it('takes room as a delayed retry, already in 4.3', async () => {
    const retries = { 'x-delayed-retry-type': 'all', 'x-delayed-retry-min': 1000 };
    const limit = { 'x-max-length': 1, 'x-overflow': 'reject-publish' };
    const { raw, clock, count, takeAll } = await withQueue({ ...retries, ...limit }, '4.3');
    raw.publish('jobs', 'retried');
    await raw.get('jobs', false);
    raw.send(1, 'basic.reject', { deliveryTag: 1, requeue: true });
    await count('jobs');
    raw.publish('jobs', 'refused');
    await count('jobs');
    clock.advance(1000);
    expect(await takeAll('jobs')).toBe('retried');
  });
});
