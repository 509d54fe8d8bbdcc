import { afterEach, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import type { AmqpConfig } from '../../../src/connectors/amqp/config.ts';

import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import type { AmqpServer, AmqpServerOptions } from './amqp-server.ts';
import { ONE_NODE, startAmqpServer } from './amqp-server.ts';

const running: AmqpServer[] = [];
const opened: RawAmqp[] = [];

async function start(config: Partial<AmqpConfig>, more: AmqpServerOptions = {}): Promise<AmqpServer> {
  const server = await startAmqpServer({ ...more, config });
  running.push(server);
  return server;
}

async function open(server: AmqpServer): Promise<RawAmqp> {
  const raw = await RawAmqp.open(server.port);
  opened.push(raw);
  return raw;
}

afterEach(async () => {
  for (const raw of opened.splice(0)) await raw.close();
  for (const server of running.splice(0)) await server.stop();
});

describe('settings', () => {
  it('set the offered channels, frame size, heartbeat and version', async () => {
    const server = await start({
      channelMax: 7,
      maxFrameSize: 9000,
      heartbeatSeconds: 11,
      serverVersion: '4.1.2',
    });
    const raw = await RawAmqp.dial(server.port);
    opened.push(raw);
    const greeting = new Promise<string>((resolve) => {
      raw.socket.once('data', (bytes: Buffer) => {
        resolve(bytes.toString('latin1'));
      });
    });
    raw.write(Buffer.from('AMQP\x00\x00\x09\x01', 'latin1'));
    expect(await greeting).toContain('versionS\0\0\0\x054.1.2');
    await raw.answer();
    raw.login({ capabilities: table({}) });
    expect(await raw.answer()).toBe('connection.tune 7 9000 11');
  });

  it('name the channels of the virtual host "/"', async () => {
    const server = await start({ defaultVhost: 'main' });
    const raw = await open(server);
    expect(await raw.declare('q')).toBe('queue.declare-ok q 0 0');
    expect(server.broker.queues('amqp.')).toEqual(['amqp.main.q']);
  });

  it('limit the unacknowledged messages of a consumer without prefetch', async () => {
    const server = await start({ maxUnacked: 3 });
    const raw = await open(server);
    await raw.declare('many');
    for (let i = 0; i < 5; i++) raw.publish('many', String(i));
    await raw.consume('many', 't');
    expect(await raw.rest()).toHaveLength(3);
    raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
    expect(await raw.answer()).toContain('"3"');
    expect(await raw.rest()).toEqual([]);
  });

  it(
    'limit the unstored bytes of a connection, which is paused until they are stored',
    ONE_NODE,
    async () => {
      const server = await start({ maxPendingBytes: 65_536 });
      const [ahead, other] = [await open(server), await open(server)];
      await ahead.declare('held', { durable: true });
      server.faults.holdCommits = true;
      const properties = { deliveryMode: 2 };
      for (let i = 0; i < 20; i++) ahead.publish('held', 'x'.repeat(50_000), { properties });
      ahead.send(2, 'channel.open', { reserved1: '' });
      expect(await ahead.restWhileHeld(other)).toEqual([]);
      expect(await other.call(2, 'channel.open', { reserved1: '' })).toBe('channel.open-ok @2');
      server.faults.holdCommits = false;
      server.journal.commit();
      expect(await ahead.answer()).toBe('channel.open-ok @2');
    },
  );
});

describe('an expired message', () => {
  it('is removed even behind one that has not expired', async () => {
    const clock = new ManualClock();
    const server = await start({}, { clock });
    const raw = await open(server);
    await raw.declare('late');
    await raw.declare('mixed', {
      arguments: table({ 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'late' }),
    });
    raw.publish('mixed', 'stays');
    raw.publish('mixed', 'goes', { properties: { expiration: '1000' } });
    expect(await raw.declare('mixed', { passive: true })).toBe('queue.declare-ok mixed 2 0');
    clock.advance(1001);
    expect(await raw.declare('mixed', { passive: true })).toBe('queue.declare-ok mixed 1 0');
    expect(await raw.get('late')).toContain('"goes"');
    expect(await raw.get('mixed')).toContain('"stays"');
  });
});

it('a headers binding of each x-match, with and without headers that begin with x-', async () => {
  const raw = await open(await start({}));
  await raw.exchange('h', 'headers');
  for (const match of ['all', 'any', 'all-with-x', 'any-with-x']) {
    await raw.declare(match);
    await raw.bind(match, 'h', '', table({ 'x-match': match, a: 1, 'x-b': 2 }));
  }
  const messages = [{ a: 1 }, { 'x-b': 2 }, { a: 1, 'x-b': 2 }, { c: 3 }];
  for (const [i, headers] of messages.entries()) {
    raw.publish('', String(i), { exchange: 'h', properties: { headers: table(headers) } });
  }
  const got: Record<string, string> = {};
  for (const match of ['all', 'any', 'all-with-x', 'any-with-x']) {
    got[match] = '';
    for (let one = await raw.get(match); one.startsWith('get-ok'); one = await raw.get(match)) {
      got[match] += /"(\d)"/.exec(one)?.[1] ?? '?';
    }
  }
  expect(got).toEqual({ all: '02', any: '02', 'all-with-x': '2', 'any-with-x': '012' });
});
