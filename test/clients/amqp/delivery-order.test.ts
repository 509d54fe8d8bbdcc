import { once } from 'node:events';
import { connect, type ConfirmChannel, type ConsumeMessage, type Options } from 'amqplib';
import rhea from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer } from './amqp-server.ts';

const QUORUM = { 'x-queue-type': 'quorum' };
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

async function start() {
  const server = await startAmqpServer();
  const connection = await connect(server.url);
  onTestFinished(async () => {
    await connection.close();
    await server.stop();
  });
  const channel = await connection.createConfirmChannel();
  const send = (queue: string, bodies: readonly string[]): Promise<void> => {
    for (const body of bodies) channel.sendToQueue(queue, Buffer.from(body), { persistent: true });
    return channel.waitForConfirms();
  };
  return { server, connection, channel, send };
}

async function listen(channel: ConfirmChannel, queue: string, options: Options.Consume = {}) {
  const messages: (ConsumeMessage | null)[] = [];
  await channel.consume(queue, (message) => messages.push(message), options);
  return { messages, bodies: () => messages.map((message) => message?.content.toString() ?? 'cancelled') };
}

describe('a connection with two consumers of a queue', () => {
  it.each([{}, QUORUM])('gets a burst in order: %o', async (args) => {
    const { channel, send } = await start();
    await channel.assertQueue('orders', { arguments: args });
    const got: string[] = [];
    for (let i = 0; i < 2; i++)
      await channel.consume('orders', (message) => got.push(String(message?.content)));
    await send('orders', numbers(20));
    await expect.poll(() => got).toEqual(numbers(20));
  });

  it('gets a burst in order over AMQP 1.0', async () => {
    const server = await startServer({ connectors: ['amqp'] });
    onTestFinished(() => server.stop());
    const { port } = server.address('amqp');
    const publisher = await connect(`amqp://127.0.0.1:${port}`);
    const channel = await publisher.createChannel();
    await channel.assertQueue('orders');
    const connection = rhea.create_container().connect({
      host: '127.0.0.1',
      port,
      reconnect: false,
      username: 'guest',
      password: 'guest',
    });
    connection.on('disconnected', () => {});
    const got: string[] = [];
    for (let i = 0; i < 2; i++)
      connection
        .open_receiver('/queues/orders')
        .on('message', ({ message }) => got.push(String(message.body.content)));
    await expect.poll(async () => (await channel.checkQueue('orders')).consumerCount).toBe(2);
    // The answer to this link follows the receivers' credit.
    await once(connection.open_sender('/queues/orders'), 'sendable');
    for (const body of numbers(20)) channel.sendToQueue('orders', Buffer.from(body));
    await expect.poll(() => got).toEqual(numbers(20));
    connection.close();
    await publisher.close();
  });
});

describe('a quorum queue', () => {
  it.each([
    ['without a delivery limit requeues at the back', {}, ['bad', 'a', 'b', 'bad']],
    ['with the limit -1 requeues at the back', { 'x-delivery-limit': -1 }, ['bad', 'a', 'b', 'bad']],
    ['with a delivery limit requeues at the head', { 'x-delivery-limit': 1 }, ['bad', 'bad', 'a', 'b']],
  ])('%s', async (_, args, wanted) => {
    const { channel, send } = await start();
    await channel.assertQueue('jobs', { arguments: { ...QUORUM, ...args } });
    await send('jobs', ['bad', 'a', 'b']);
    await channel.prefetch(1);
    const got: string[] = [];
    await channel.consume('jobs', (message) => {
      const body = String(message?.content);
      if (got.push(body) === wanted.length) return;
      if (body === 'bad') channel.nack(message!);
      else channel.ack(message!);
    });
    await expect.poll(() => got).toEqual(wanted);
  });

  it("keeps the place of a closed channel's message", async () => {
    const { connection, channel, send } = await start();
    await channel.assertQueue('jobs', { arguments: QUORUM });
    await send('jobs', ['a', 'b']);
    const other = await connection.createChannel();
    await other.get('jobs');
    await other.close();
    await expect.poll((await listen(channel, 'jobs')).bodies).toEqual(['a', 'b']);
  });
});

it.each([
  ['quorum', { low: ['a'], high: ['b'] }],
  ['classic', { low: ['a', 'b'], high: [] }],
])('replaces the single active consumer of a %s queue as RabbitMQ does', async (type, wanted) => {
  const { connection, channel, send } = await start();
  await channel.assertQueue('jobs', {
    arguments: { 'x-queue-type': type, 'x-single-active-consumer': true },
  });
  const low = await listen(channel, 'jobs');
  await send('jobs', ['a']);
  await expect.poll(low.bodies).toEqual(['a']);
  const high = await listen(await connection.createConfirmChannel(), 'jobs', { priority: 10 });
  await send('jobs', ['b']);
  channel.ack(low.messages[0]!);
  await expect.poll(() => ({ low: low.bodies(), high: high.bodies() })).toEqual(wanted);
});

it("dead-letters a full queue's messages in order when a channel that holds those of several queues closes", async () => {
  const { connection, channel, send } = await start();
  await channel.assertQueue('latest', { maxLength: 1, deadLetterExchange: '', deadLetterRoutingKey: 'dead' });
  await channel.assertQueue('dead');
  await channel.assertQueue('other');
  const holder = await connection.createChannel();
  await send('latest', ['old']);
  const old = await channel.get('latest');
  for (const body of ['newer', 'newest']) {
    await send('latest', [body]);
    await holder.get('latest');
  }
  await send('other', ['between']);
  await holder.get('other');
  if (old) channel.nack(old);
  await expect.poll(async () => (await channel.checkQueue('latest')).messageCount).toBe(1);
  await holder.get('latest');
  await holder.close();
  const { bodies } = await listen(channel, 'dead');
  await expect.poll(() => bodies().length).toBe(2);
  expect(bodies()).toEqual(['old', 'newer']);
});

describe('a shared prefetch', () => {
  it('that is lowered lets a full queue refuse what its consumer can no longer take', async () => {
    const { server, channel } = await start();
    await channel.assertQueue('orders', { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } });
    await channel.prefetch(3, true);
    await listen(channel, 'orders');
    await channel.prefetch(1, true);
    // A commit makes one batch of them, however the packets arrive.
    const publisher = await RawAmqp.open(server.port);
    onTestFinished(() => publisher.close());
    await publisher.call(1, 'tx.select', {});
    for (const body of numbers(3)) publisher.publish('orders', body);
    expect(await publisher.call(1, 'tx.commit', {})).toMatch(/^CH 406 /);
  });

  it("keeps each queue's order", async () => {
    const { channel, send } = await start();
    const queues = ['a', 'b', 'c', 'd'];
    for (const queue of queues) {
      await channel.assertQueue(queue);
      await send(queue, numbers(100));
    }
    await channel.prefetch(4, true);
    const got = queues.map((): string[] => []);
    for (const [i, queue] of queues.entries())
      await channel.consume(queue, (message) => {
        got[i]!.push(String(message?.content));
        if (got.flat().length <= 396) setTimeout(() => channel.ack(message!), got[i]!.length % 3);
      });
    await expect.poll(() => got.flat().length, { timeout: 90_000 }).toBe(400);
    expect(got).toEqual(queues.map(() => numbers(100)));
  });

  it('lets a paused consumer hear at once that its queue was deleted', async () => {
    const { channel, send } = await start();
    await channel.assertQueue('jobs');
    await channel.prefetch(1, true);
    const { bodies } = await listen(channel, 'jobs');
    await send('jobs', ['a']);
    await expect.poll(bodies).toEqual(['a']);
    await channel.deleteQueue('jobs');
    await expect.poll(bodies).toEqual(['a', 'cancelled']);
  });
});

it("stores a transaction's message in a queue that was declared again before the commit", async () => {
  const server = await startAmqpServer();
  onTestFinished(() => server.stop());
  const raw = await RawAmqp.open(server.port);
  await raw.declare('jobs');
  await raw.call(1, 'tx.select', {});
  raw.publish('jobs', 'kept');
  await raw.call(1, 'queue.delete', {
    ticket: 0,
    queue: 'jobs',
    ifUnused: false,
    ifEmpty: false,
    nowait: false,
  });
  await raw.declare('jobs');
  expect(await raw.call(1, 'tx.commit', {})).toBe('tx.commit-ok');
  await expect.poll(() => raw.get('jobs')).toContain('"kept"');
  await raw.close();
});
