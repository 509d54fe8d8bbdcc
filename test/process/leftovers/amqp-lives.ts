import { connect, type ConfirmChannel } from 'amqplib';
import { expect } from 'vitest';
import type { Life, Rig } from './rig.ts';

async function onChannel(
  rig: Rig,
  name: string,
  vhost: string,
  use: (channel: ConfirmChannel) => Promise<unknown>,
) {
  const url = `amqp://guest:guest@127.0.0.1:${rig.port('amqp')}/${vhost}`;
  const connection = await connect(url, { clientProperties: { connection_name: name }, noDelay: true });
  await use(await connection.createConfirmChannel());
  await connection.close();
}

/** Publishes a message and leaves it unacknowledged. */
async function sendAndTake(channel: ConfirmChannel, exchange: string, name: string, args = {}) {
  await channel.prefetch(10);
  const delivered = new Promise(
    (resolve) => void channel.consume(name, resolve, { consumerTag: name, arguments: args }),
  );
  channel.publish(exchange, name, Buffer.from(name), {
    persistent: true,
    messageId: name,
    headers: { name },
  });
  await Promise.all([channel.waitForConfirms(), delivered]);
}

const YEAR_MS = 365 * 24 * 3600 * 1000;

export const AMQP_LIVES: Record<string, Life> = {
  exchanges: (rig, name) =>
    onChannel(rig, name, '', async (channel) => {
      await channel.assertQueue(name, {
        expires: YEAR_MS,
        messageTtl: YEAR_MS,
        maxPriority: 3,
        deadLetterExchange: name,
      });
      for (const type of ['direct', 'topic', 'fanout', 'headers']) {
        await channel.assertExchange(`${name}-${type}`, type);
        await channel.bindQueue(name, `${name}-${type}`, name, { name });
        await channel.bindExchange(`${name}-${type}`, 'amq.topic', `${name}.#`);
      }
      await channel.bindQueue(name, 'amq.headers', '', { name });
      await sendAndTake(channel, 'amq.topic', name);
      await channel.deleteQueue(name);
      for (const type of ['direct', 'topic', 'fanout', 'headers'])
        await channel.deleteExchange(`${name}-${type}`);
    }),

  temporary: (rig, name) =>
    onChannel(rig, name, '', async (channel) => {
      await channel.assertQueue(name, { durable: false, autoDelete: true, expires: YEAR_MS });
      await channel.assertQueue(`${name}-exclusive`, { exclusive: true, expires: YEAR_MS });
      await channel.assertQueue(`${name}-expiring`, { expires: 60_000 });
      await channel.assertExchange(name, 'fanout', { autoDelete: true });
      await channel.bindQueue(name, name, '');
      await channel.consume('amq.rabbitmq.reply-to', () => undefined, { noAck: true });
      channel.publish('', `${name}-exclusive`, Buffer.from(name), { replyTo: 'amq.rabbitmq.reply-to' });
      channel.publish('', `${name}-nowhere`, Buffer.from(name), { mandatory: true });
      await sendAndTake(channel, name, name);
    }),

  types: (rig, name) =>
    onChannel(rig, name, '', async (channel) => {
      for (const type of ['quorum', 'stream']) {
        await channel.assertQueue(`${name}-${type}`, { arguments: { 'x-queue-type': type } });
        await sendAndTake(
          channel,
          '',
          `${name}-${type}`,
          type === 'stream' ? { 'x-stream-offset': 'first' } : {},
        );
        await channel.deleteQueue(`${name}-${type}`);
      }
    }),

  async management(rig, name) {
    const call = (method: string, path: string, body?: unknown) =>
      rig.http('amqp-management', method, `/api/${path}`, body);
    await call('PUT', `vhosts/${name}`, {});
    await call('PUT', `users/${name}`, { password: name, tags: '' });
    await call('PUT', `permissions/${name}/${name}`, { configure: name, write: name, read: name });
    await call('PUT', `permissions/${name}/guest`, { configure: '.*', write: '.*', read: '.*' });
    await call('PUT', `policies/${name}/${name}`, { pattern: name, definition: { expires: YEAR_MS } });
    await call('PUT', `vhost-limits/${name}/max-queues`, { value: 10 });
    await onChannel(rig, name, name, async (channel) => {
      await channel.assertQueue(name);
      await sendAndTake(channel, '', name);
      await call('GET', `queues/${name}`);
      await call('GET', 'connections');
    });
    await call('DELETE', `vhosts/${name}`);
    await call('DELETE', `users/${name}`);
  },

  async refused(rig, name) {
    await rig.http('amqp-management', 'PUT', `/api/users/${name}`, { password: name, tags: '' });
    await expect(connect(`amqp://${name}:${name}@127.0.0.1:${rig.port('amqp')}/${name}`)).rejects.toThrow(
      'ConnectionClose',
    );
    await rig.http('amqp-management', 'DELETE', `/api/users/${name}`);
  },
};
