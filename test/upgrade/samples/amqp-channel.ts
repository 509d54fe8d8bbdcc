import { connect, type ConfirmChannel } from 'amqplib';
import { expect } from 'vitest';
import type { PortOf } from '../../support/stored-samples/contents.ts';

export async function withChannel(
  portOf: PortOf,
  use: (channel: ConfirmChannel) => Promise<void>,
): Promise<void> {
  const connection = await connect(`amqp://127.0.0.1:${portOf('amqp')}`);
  try {
    const channel = await connection.createConfirmChannel();
    await use(channel);
    await channel.close();
  } finally {
    await connection.close();
  }
}

export async function take(channel: ConfirmChannel, queue: string, body: string) {
  const message = await channel.get(queue);
  if (message === false) throw new Error(`${queue} lacks the message '${body}'`);
  expect(String(message.content)).toBe(body);
  return message;
}
