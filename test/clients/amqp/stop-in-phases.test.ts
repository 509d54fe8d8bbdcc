import { once } from 'node:events';
import { connect, type ChannelModel } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { QueueService } from '../../../src/core/queue/queue-service.ts';
import { startServer } from '../../support/broker/server.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const GRACE_MS = 20_000;
const PERSISTENT = { persistent: true };

/** Returns a function that starts a broker, always on the same store. */
function restartable(): () => Promise<RunningBroker> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const config = { connectors: { stomp: { enable: true } } };
  return async () => {
    const server = await startServer({ connectors: ['amqp'], alone: true, folder: folder.path, config });
    onTestFinished(() => server.stop(0));
    return server;
  };
}

async function open(server: RunningBroker): Promise<ChannelModel> {
  const connection = await connect({ hostname: '127.0.0.1', port: server.address('amqp').port });
  return connection.on('error', () => undefined);
}

async function fill(server: RunningBroker, count: number): Promise<void> {
  const connection = await open(server);
  const channel = await connection.createConfirmChannel();
  for (const queue of ['in', 'out']) await channel.assertQueue(queue);
  for (let at = 0; at < count; at++) channel.sendToQueue('in', Buffer.from(String(at)), PERSISTENT);
  await channel.waitForConfirms();
  await connection.close();
}

async function bodiesIn(server: RunningBroker, queue: string): Promise<string[]> {
  const messages = await server.broker.peek(`amqp.default.${queue}` as ChannelName, 1000);
  return messages.map(({ message }) => Buffer.from(message.body).toString());
}

describe('a graceful stop', () => {
  it.each(['createChannel', 'createConfirmChannel'] as const)(
    'loses nothing of a busy relay that publishes on another connection, with %s',
    async (create) => {
      const start = restartable();
      const server = await start();
      await fill(server, 1000);
      const reader = await (await open(server)).createChannel();
      const writer = await (await open(server))[create]();
      await reader.prefetch(100);
      await new Promise((resolve) => {
        let relayed = 0;
        void reader.consume('in', (message) => {
          if (++relayed === 250) resolve(server.stop(GRACE_MS));
          try {
            writer.sendToQueue('out', message!.content, PERSISTENT);
            reader.ack(message!);
          } catch {
            // A connection has closed.
          }
        });
      });
      const restarted = await start();
      const bodies = [...(await bodiesIn(restarted, 'in')), ...(await bodiesIn(restarted, 'out'))];
      expect(new Set(bodies).size).toBe(1000);
    },
  );

  it('does not use up the last delivery of a message that a client holds', async () => {
    const start = restartable();
    const options = { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } };
    for (let stops = 0; stops < 3; stops++) {
      const server = await start();
      const channel = await (await open(server)).createConfirmChannel();
      await channel.assertQueue('in', options);
      if (stops === 0) channel.sendToQueue('in', Buffer.from('m'), PERSISTENT);
      await channel.waitForConfirms();
      expect(await channel.get('in')).toMatchObject({ fields: { redelivered: stops > 0 } });
      await server.stop(stops === 0 ? 0 : GRACE_MS);
    }
  });

  it('delivers nothing more, and takes the acknowledgements of what a consumer holds', async () => {
    const start = restartable();
    const server = await start();
    await fill(server, 3);
    const raw = await RawAmqp.open(server.address('amqp').port);
    await raw.call(1, 'basic.qos', { prefetchSize: 0, prefetchCount: 1, global: false });
    await raw.consume('in', 'tag');
    await raw.answer();
    const stopped = server.stop(GRACE_MS);
    // The answer shows that the stop has begun.
    expect(await raw.declare('out', { passive: true })).toContain('declare-ok');
    raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
    expect(await raw.answer()).toContain('CONN 320');
    await stopped;
    expect(await bodiesIn(await start(), 'in')).toEqual(['1', '2']);
  });

  it('closes a slow consumer before the publishers, and ignores what it acknowledges afterwards', async () => {
    const start = restartable();
    const server = await start();
    await fill(server, 1);
    const { port } = server.address('amqp');
    const [writer, reader] = [await RawAmqp.open(port), await RawAmqp.open(port)];
    await reader.get('in', false);
    const closed: string[] = [];
    writer.socket.prependOnceListener('data', () => closed.push('writer'));
    reader.socket.prependOnceListener('data', () => {
      closed.push('reader');
      reader.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
    });
    await server.stop(GRACE_MS);
    expect(closed).toEqual(['reader', 'writer']);
    expect(await bodiesIn(await start(), 'in')).toEqual(['0']);
  });

  it('stores the AMQP publishes that cross its close, unless the client will send them again', async () => {
    const start = restartable();
    const server = await start();
    await fill(server, 0);
    const raw = await RawAmqp.open(server.address('amqp').port);
    await raw.call(2, 'channel.open', { reserved1: '' });
    await raw.call(2, 'confirm.select', { nowait: false });
    raw.socket.prependOnceListener('data', () => {
      const properties = { deliveryMode: 2 };
      raw.publish('out', 'unconfirmed', { channel: 2, properties });
      raw.publish('out', 'without confirms', { properties });
    });
    await server.stop(GRACE_MS);
    expect(await bodiesIn(await start(), 'out')).toEqual(['without confirms']);
  });

  it('stores the STOMP sends that cross its close, unless the client will send them again', async () => {
    const start = restartable();
    const server = await start();
    await fill(server, 0);
    const client = await RawStomp.open(server.address('stomp').port);
    await client.call('CONNECT', ['accept-version:1.2']);
    client.socket.once('data', () => {
      const headers = ['destination:/amq/queue/out', 'persistent:true'];
      client.send('SEND', [...headers, 'receipt:1'], 'unconfirmed');
      client.send('SEND', headers, 'without a receipt');
    });
    await Promise.all([server.stop(GRACE_MS), once(client.socket, 'close')]);
    expect(await bodiesIn(await start(), 'out')).toEqual(['without a receipt']);
  });
});

it.each([0, GRACE_MS])('a stop with %i ms of grace keeps a durable auto-delete queue', async (graceMs) => {
  const start = restartable();
  const server = await start();
  const channel = await (await open(server)).createConfirmChannel();
  await channel.assertQueue('jobs', { autoDelete: true });
  await channel.consume('jobs', () => undefined);
  channel.sendToQueue('jobs', Buffer.from('kept'), PERSISTENT);
  await channel.waitForConfirms();
  await server.stop(graceMs);
  expect(await bodiesIn(await start(), 'jobs')).toEqual(['kept']);
});

it('closes the connection of a relay without confirms whose copy the broker has failed to store', async () => {
  const server = await restartable()();
  await fill(server, 1);
  const raw = await RawAmqp.open(server.address('amqp').port);
  await raw.get('in', false);
  const error = new BrokerError('unavailable', 'Not now');
  const send = vi.spyOn(QueueService.prototype, 'send').mockResolvedValueOnce([{ ok: false, error }]);
  raw.publish('out', 'copy');
  await expect.poll(() => send.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
  expect(await raw.declare('in', { passive: true })).toContain('CONN 506');
  await expect.poll(() => bodiesIn(server, 'in')).toEqual(['0']);
});

it('stops with an open connection although the clock that it was given stands still', async () => {
  const server = await startServer({ connectors: ['amqp'], alone: true, clock: new ManualClock() });
  const connection = await open(server);
  const closed = new Promise((resolve) => connection.once('close', resolve));
  await server.stop(GRACE_MS);
  expect(String(await closed)).toContain('CONNECTION_FORCED');
});
