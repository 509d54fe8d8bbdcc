import { connect, type Channel, type ChannelModel } from 'amqplib';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { startAmqpServer, type AmqpServer } from './amqp-server.ts';

const QUEUES = Array.from({ length: 10 }, (_, i) => `q${i}`);
const STREAM = { arguments: { 'x-queue-type': 'stream' } };
const persistent = { persistent: true };

let journal: MemoryJournal;
let server: AmqpServer;
let connection: ChannelModel;
beforeEach(async () => {
  journal = new MemoryJournal();
  server = await startAmqpServer({ journal });
  connection = await connect(`amqp://127.0.0.1:${server.port}`);
});
afterEach(async () => {
  await connection.close();
  await server.stop();
});

async function bindAll(channel: Channel): Promise<void> {
  for (const queue of QUEUES) {
    await channel.assertQueue(queue);
    await channel.bindQueue(queue, 'amq.fanout', '');
  }
}

it.each([10_000, 2_000_000])('stores a body of %i bytes once for ten queues', async (bytes) => {
  const channel = await connection.createConfirmChannel();
  await bindAll(channel);
  const body = Buffer.alloc(bytes, 'x');
  const before = journal.stats().bytes;
  channel.publish('amq.fanout', '', body, persistent);
  await channel.waitForConfirms();
  expect(journal.stats().bytes - before).toBeLessThan(bytes * 1.1);
  for (const queue of QUEUES) {
    const message = await channel.get(queue, { noAck: true });
    expect(message !== false && message.content.equals(body)).toBe(true);
  }
});

it('stores a publish to queues and a stream in one entry', async () => {
  const channel = await connection.createConfirmChannel();
  await bindAll(channel);
  await channel.assertQueue('s', STREAM);
  await channel.bindQueue('s', 'amq.fanout', '');
  const before = journal.stats().entries;
  channel.publish('amq.fanout', '', Buffer.from('x'), persistent);
  await channel.waitForConfirms();
  expect(journal.stats().entries - before).toBe(1);
  expect(server.broker.logStats(channelName('amqp.default.s'))?.lastSequence).toBe(1);
});

it('nacks a publish to a stream that the broker refused', async () => {
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('s', STREAM);
  const refusal = new BrokerError('draining', 'the broker is shutting down');
  vi.spyOn(server.broker, 'send').mockRejectedValue(refusal);
  vi.spyOn(server.broker, 'append').mockRejectedValue(refusal);
  channel.sendToQueue('s', Buffer.from('x'), persistent);
  await expect(channel.waitForConfirms()).rejects.toThrow('nacked');
});
