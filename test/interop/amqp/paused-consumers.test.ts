import { connect, type ConsumeMessage } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { startAmqpServer } from './amqp-server.js';

it('cancels a consumer whose queue was deleted while a shared prefetch paused it', async () => {
  const server = await startAmqpServer();
  onTestFinished(() => server.stop());
  const connection = await connect(server.url);
  const channel = await connection.createChannel();
  await channel.prefetch(1, true);
  const seen: (ConsumeMessage | null)[] = [];
  for (const queue of ['kept', 'deleted']) {
    await channel.assertQueue(queue);
    await channel.consume(queue, (message) => seen.push(message));
  }
  const bodies = () => seen.map((message) => message?.content.toString() ?? 'cancelled').sort();
  for (const body of ['a', 'b']) channel.sendToQueue('kept', Buffer.from(body));
  await expect.poll(bodies).toEqual(['a']);
  await channel.deleteQueue('deleted');
  channel.ack(seen[0]!);
  await expect.poll(bodies).toEqual(['a', 'b', 'cancelled']);
  await connection.close();
});
