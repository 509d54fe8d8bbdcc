import { connect, type ConfirmChannel, type GetMessage, type Options } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MessageEvents } from '../../../src/core/ports/observer.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { startAmqpServer, type AmqpServer } from './amqp-server.ts';

let server: AmqpServer;
let channel: ConfirmChannel;

const channelOf = (queue: string) => `amqp.default.${queue}` as ChannelName;
const readyIn = (queue: string) => server.broker.queueStats(channelOf(queue))?.ready;
const send = (queue: string) =>
  server.broker
    .send([{ channel: channelOf(queue), body: Buffer.from('m') }], { form: 'send' })
    .catch(() => undefined);

function releaseCommits(): void {
  server.faults.holdCommits = false;
  server.journal.commit();
}

beforeEach(async () => {
  server = await startAmqpServer({ journal: new MemoryJournal() });
  const connection = (await connect(server.url)).on('error', () => undefined);
  channel = await connection.createConfirmChannel();
  channel.on('error', () => undefined);
  await channel.assertExchange('fallback', 'fanout');
  await channel.assertExchange('dead', 'fanout', { alternateExchange: 'fallback' });
  await channel.assertQueue('fallback');
  await channel.bindQueue('fallback', 'fallback', '');
});
afterEach(async () => {
  releaseCommits();
  await server.stop();
});

/** Resolves when the deletion has passed its check and waits for the journal. */
async function beginDeletion(queue: string, options: Options.DeleteQueue = {}) {
  server.faults.holdCommits = true;
  const { position } = server.journal;
  const outcome = channel.deleteQueue(queue, options).catch(String);
  await expect.poll(() => server.journal.position).toBeGreaterThan(position);
  return { outcome };
}

const FULL = { 'x-max-length': 0, 'x-dead-letter-exchange': 'dead' };
const SOURCES = {
  'a queue that drops its head': async () => channel.assertQueue('source', { arguments: FULL }),
  'a full reject-publish-dlx queue': async () =>
    channel.assertQueue('source', { arguments: { ...FULL, 'x-overflow': 'reject-publish-dlx' } }),
};

describe.each(['classic', 'stream'])('a dead letter for a %s queue that is being deleted', (type) => {
  beforeEach(async () => {
    await channel.assertQueue('retired', { arguments: { 'x-queue-type': type } });
    await channel.bindQueue('retired', 'dead', '');
  });

  describe.each([{ ifEmpty: true }, {}])('with %o', (options) => {
    it.each(Object.entries(SOURCES))('reaches the alternate exchange from %s', async (_, declare) => {
      await declare();
      const { outcome } = await beginDeletion('retired', options);
      const sent = send('source');
      releaseCommits();
      await sent;
      expect(await outcome).toEqual({ messageCount: 0 });
      await expect.poll(() => readyIn('fallback')).toBe(1);
    });
  });
});

it('a queue whose deletion cannot be written gets the dead letters of that time', async () => {
  await channel.assertQueue('retired');
  await channel.bindQueue('retired', 'dead', '');
  await SOURCES['a full reject-publish-dlx queue']();
  await beginDeletion('retired', { ifEmpty: true });
  void send('source');
  server.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
  releaseCommits();
  await expect.poll(() => readyIn('retired')).toBe(1);
});

it('an at-least-once dead letter waits for the outcome of a deletion, and is stored once', async () => {
  await channel.assertQueue('retired');
  await channel.bindQueue('retired', 'dead', '');
  await channel.assertQueue('source', {
    deadLetterExchange: 'dead',
    arguments: {
      'x-queue-type': 'quorum',
      'x-overflow': 'reject-publish',
      'x-dead-letter-strategy': 'at-least-once',
    },
  });
  await send('source');
  const worker = await (await connect(server.url)).on('error', () => undefined).createChannel();
  const message = (await worker.get('source')) as GetMessage;
  await beginDeletion('retired', { ifEmpty: true });
  worker.reject(message, false);
  await expect.poll(() => server.broker.queueStats(channelOf('source'))?.heldDeadLetters).toBe(1);
  server.faults.failNextGroup = new BrokerError('unavailable', 'The disk is full');
  releaseCommits();
  await expect.poll(() => readyIn('retired'), { timeout: 10_000 }).toBe(1);
  expect(readyIn('fallback')).toBe(0);
});

it('an unconditional deletion counts the messages that are being written', async () => {
  await channel.assertQueue('retired');
  server.faults.holdCommits = true;
  const sent = send('retired');
  const { outcome } = await beginDeletion('retired');
  releaseCommits();
  expect(await sent).toMatchObject([{ ok: true }]);
  expect(await outcome).toEqual({ messageCount: 1 });
});

it('a send that is refused because of a deletion is not counted as dropped', async () => {
  const countDrops = vi.spyOn(MessageEvents.prototype, 'countDrops');
  await channel.assertQueue('retired');
  const { outcome } = await beginDeletion('retired', { ifEmpty: true });
  const sent = send('retired');
  releaseCommits();
  await outcome;
  expect(await sent).toMatchObject([{ ok: false }]);
  expect(countDrops.mock.calls.filter(([, count]) => count > 0)).toEqual([]);
});

it('an unconditional deletion counts delayed messages', async () => {
  await channel.assertQueue('retired');
  channel.sendToQueue('retired', Buffer.from('m'), { headers: { 'x-delay': 60_000 } });
  await channel.waitForConfirms();
  expect(await channel.deleteQueue('retired')).toEqual({ messageCount: 1 });
});

it('if-empty refuses a stream whose first event is being written', async () => {
  await channel.assertQueue('retired', { arguments: { 'x-queue-type': 'stream' } });
  server.faults.holdCommits = true;
  void server.broker.append([{ channel: channelOf('retired'), body: Buffer.from('m') }]);
  await expect(channel.deleteQueue('retired', { ifEmpty: true })).rejects.toThrow('not empty');
});

it('a dead letter that meets too many full queues stays in the last one', async () => {
  const names = Array.from({ length: 70 }, (_, at) => `q${at}`);
  for (const [at, name] of names.entries()) {
    const next = { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': names[at + 1] ?? 'fallback' };
    await channel.assertQueue(name, { arguments: { ...FULL, ...next, 'x-overflow': 'reject-publish-dlx' } });
  }
  await send('q0');
  await expect.poll(() => names.reduce((sum, name) => sum + readyIn(name)!, 0)).toBe(1);
});
