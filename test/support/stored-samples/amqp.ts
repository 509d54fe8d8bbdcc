import { connect, type ConfirmChannel, type GetMessage } from 'amqplib';
import { expect } from 'vitest';
import type { Carried, PortOf } from './contents.ts';

const EXCHANGE = 'events';
const QUEUE = 'work';
const ARGUMENTS = { 'x-max-priority': 5, 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'dead' };

export class AmqpCarried implements Carried {
  readonly name = 'AMQP';

  fill(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (channel) => {
      await channel.assertQueue('dead');
      await channel.assertExchange(EXCHANGE, 'topic', { durable: true });
      await channel.assertExchange('before', 'fanout', { durable: true });
      await channel.assertQueue(QUEUE, { arguments: ARGUMENTS });
      await channel.bindQueue(QUEUE, EXCHANGE, 'order.#');
      await channel.bindExchange(EXCHANGE, 'before', '');
      await this.#publish(channel, 'low', 1);
      await this.#publish(channel, 'high', 4);
      // Out while the connection ends.
      expect(decodeBody(await channel.get(QUEUE))).toBe('high');
    });
  }

  takeSome(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (channel) => {
      expect((await channel.checkQueue(QUEUE)).messageCount).toBe(2);
      const message = await channel.get(QUEUE);
      expect(decodeBody(message)).toBe('high');
      expect(message && message.fields.redelivered).toBe(true);
      expect(message && message.properties).toMatchObject({
        headers: { count: 7, list: [true, 'x'] },
        priority: 4,
        contentType: 'text/plain',
        correlationId: 'c',
      });
      if (message) channel.ack(message);
      await this.#publish(channel, 'more', 0);
    });
  }

  takeRest(portOf: PortOf): Promise<void> {
    return this.#with(portOf, async (channel) => {
      await channel.assertQueue(QUEUE, { arguments: ARGUMENTS });
      const first = await channel.get(QUEUE);
      expect(decodeBody(first)).toBe('low');
      if (first) channel.reject(first, false);
      const second = await channel.get(QUEUE, { noAck: true });
      expect(decodeBody(second)).toBe('more');
      const dead = await channel.get('dead', { noAck: true });
      expect(decodeBody(dead)).toBe('low');
      expect(dead && dead.properties.headers?.['x-death']).toMatchObject([
        { queue: QUEUE, reason: 'rejected' },
      ]);
    });
  }

  /** By way of two exchanges. */
  async #publish(channel: ConfirmChannel, text: string, priority: number): Promise<void> {
    const headers = { count: 7, list: [true, 'x'] };
    const properties = { persistent: true, contentType: 'text/plain', correlationId: 'c', priority, headers };
    channel.publish('before', 'order.new', Buffer.from(text), properties);
    await channel.waitForConfirms();
  }

  async #with(portOf: PortOf, use: (channel: ConfirmChannel) => Promise<void>): Promise<void> {
    const connection = await connect(`amqp://127.0.0.1:${portOf('amqp')}`);
    try {
      const channel = await connection.createConfirmChannel();
      await use(channel);
      await channel.close();
    } finally {
      await connection.close();
    }
  }
}

function decodeBody(message: GetMessage | false): string | undefined {
  return message === false ? undefined : message.content.toString();
}
