import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AmqpServer } from './amqp-server.ts';
import { startAmqpServer } from './amqp-server.ts';

let server: AmqpServer;
beforeAll(async () => {
  // Only within a partition does the next get see the dead letters.
  server = await startAmqpServer({ config: { spreadVhosts: '' } });
});
afterAll(() => server.stop());

const BODIES = Array.from({ length: 20 }, (_, i) => String(i).padStart(2, '0'));

describe('20 dead letters that amqplib rejects at once', () => {
  it.each([
    [{ 'x-max-length': 2, 'x-overflow': 'reject-publish' }, ['00', '01']],
    [{ 'x-max-length-bytes': 4, 'x-overflow': 'reject-publish' }, ['00', '01']],
    [{ 'x-max-length': 2, 'x-overflow': 'drop-head' }, ['18', '19']],
    [{ 'x-max-length-bytes': 4, 'x-overflow': 'drop-head' }, ['18', '19']],
  ])('leave two in a target with %j', async (bounds, kept) => {
    const connection = await connect(server.url);
    const channel = await connection.createConfirmChannel();
    const { queue: target } = await channel.assertQueue('', { arguments: bounds });
    const { queue: source } = await channel.assertQueue('', {
      deadLetterExchange: '',
      deadLetterRoutingKey: target,
    });
    for (const body of BODIES) channel.sendToQueue(source, Buffer.from(body), { persistent: true });
    await channel.waitForConfirms();
    while ((await channel.get(source)) !== false);
    channel.nackAll(false);

    const found: string[] = [];
    for (let message = await channel.get(target); message !== false; message = await channel.get(target))
      found.push(message.content.toString());
    await connection.close();
    expect(found).toEqual(kept);
  });
});
