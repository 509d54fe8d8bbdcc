import { connect } from 'amqplib';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { nextTurn } from '../../../src/base/turn.ts';
import { startAmqpServer, type AmqpServer } from './amqp-server.ts';

const BODY = Buffer.alloc(1024, 'x');
const MESSAGES = 3000;
/**
 * One tick takes two reads of 64 KiB, and the connection that resumes has one more waiting in its
 * stream.
 */
const MESSAGES_PER_TICK_MAX = 3 * 64;

let server: AmqpServer;
beforeEach(async () => {
  // This file counts what one event loop takes, so it runs on one node.
  server = await startAmqpServer({ alone: true });
});
afterEach(async () => {
  await server.stop();
  expect(server.logged).toEqual([]);
});

async function openChannel() {
  const connection = await connect(server.url);
  connection.on('error', () => undefined);
  onTestFinished(() => connection.close().catch(() => undefined));
  const channel = await connection.createChannel();
  await channel.assertQueue('q');
  return channel;
}

/** The number of messages that the broker took in each iteration of the event loop in which it took any. */
async function enqueuedPerTick(total: number): Promise<number[]> {
  const counts: number[] = [];
  for (let before = 0; before < total;) {
    await nextTurn();
    const now = server.core.stats().messages;
    if (now > before) counts.push(now - before);
    before = now;
  }
  return counts;
}

describe('publishers that send faster than the broker reads', () => {
  it.each([1, 4])('share the event loop with other work: %s of them', async (publishers) => {
    const channels = await Promise.all(Array.from({ length: publishers }, openChannel));
    for (const channel of channels) for (let i = 0; i < MESSAGES; i++) channel.sendToQueue('q', BODY);
    const counts = await enqueuedPerTick(publishers * MESSAGES);
    expect(Math.max(...counts)).toBeLessThanOrEqual((publishers + 1) * MESSAGES_PER_TICK_MAX);
  });

  it('lose nothing and keep their order when they close right after the last publish', async () => {
    const channels = await Promise.all([openChannel(), openChannel(), openChannel()]);
    for (const [sender, channel] of channels.entries())
      for (let i = 0; i < MESSAGES; i++) channel.sendToQueue('q', BODY, { messageId: `${sender} ${i}` });
    await Promise.all(channels.map((channel) => channel.close()));

    const received: number[][] = [[], [], []];
    const consumer = await openChannel();
    await consumer.consume(
      'q',
      (message) => {
        const [sender, index] = String(message?.properties.messageId).split(' ').map(Number);
        received[sender!]?.push(index!);
      },
      { noAck: true },
    );
    await expect.poll(() => received.flat().length).toBe(3 * MESSAGES);
    const inOrder = Array.from({ length: MESSAGES }, (_, i) => i);
    expect(received).toEqual([inOrder, inOrder, inOrder]);
  });
});
