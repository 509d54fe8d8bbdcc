import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RELEASED } from '../../../src/transport/amqp10/delivery-state.ts';
import { as, of, type Value } from '../../../src/transport/amqp10/types/value.ts';
import { useServer } from '../../support/broker/server.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';

const modified = (annotations: Record<string, Value>, more = {}) =>
  ({ kind: 'modified', annotations: new Map(Object.entries(annotations)), ...more }) as const;

describe('the outcome `modified` with annotations, on a quorum queue', () => {
  const server = useServer({ connectors: ['amqp'] });

  async function open(name: string) {
    const { port } = server().address('amqp');
    const [client, connection] = [await LinkClient.connect(port), await connect(`amqp://127.0.0.1:${port}`)];
    onTestFinished(async () => {
      await Promise.all([client.close(), connection.close()]);
    });
    const channel = await connection.createChannel();
    await channel.assertQueue(`${name}-dead`);
    const deadLetters = { deadLetterExchange: '', deadLetterRoutingKey: `${name}-dead` };
    await channel.assertQueue(name, { ...deadLetters, arguments: { 'x-queue-type': 'quorum' } });
    const [sender, receiver] = [
      await client.sender(`/queues/${name}`),
      await client.receiver(`/queues/${name}`),
    ];
    return { client, channel, sender, receiver, next: async () => (await receiver.take(1))[0]! };
  }

  it('adds them to the redelivery and the dead letter, and counts only failed deliveries', async () => {
    const { client, sender, next } = await open('merged');
    const array = of.array('string', [of.string('a')]);
    await sender.send('body');
    (await next()).settle(RELEASED);
    const counts = [];
    for (const state of [
      modified({ 'x-a': of.int(1), 'x-b': array }),
      modified({ 'x-a': of.int(2) }, { deliveryFailed: true }),
      modified({ 'x-c': of.int(3) }, { undeliverableHere: true }),
    ]) {
      const message = await next();
      const { header, annotations } = message;
      counts.push([header.deliveryCount ?? 0, as.integer(annotations.get('x-delivery-count'))]);
      message.settle(state);
    }
    expect(counts).toEqual([
      [0, 1],
      [0, 2],
      [1, 3],
    ]);
    const [dead] = await (await client.receiver('/queues/merged-dead')).take(1);
    expect(dead).toMatchObject({ text: 'body', header: { deliveryCount: 1 } });
    const own = [...dead!.annotations].filter(([name]) => /^x-(?:.$|polymq)/.test(name));
    expect(Object.fromEntries(own)).toEqual({ 'x-a': of.int(2), 'x-b': array, 'x-c': of.int(3) });
  });

  it('shows them to AMQP 0-9-1 as headers', async () => {
    const { channel, next } = await open('headers');
    channel.sendToQueue('headers', Buffer.from('body'), { headers: { own: 'kept' } });
    (await next()).settle(modified({ 'x-why': of.string('bad') }, { undeliverableHere: true }));
    await expect
      .poll(() => channel.get('headers-dead'))
      .toMatchObject({ properties: { headers: { own: 'kept', 'x-why': 'bad' } } });
  });

  it('requeues the message unchanged if they are too large, and ends the link for a reserved name', async () => {
    const { sender, receiver, next } = await open('refused');
    await sender.send('body');
    for (const name of ['x-a', 'x-b'])
      (await next()).settle(modified({ [name]: of.string('a'.repeat(70_000)) }));
    const last = await next();
    expect([last.annotations.has('x-a'), last.annotations.has('x-b')]).toEqual([true, false]);
    last.settle(modified({ reserved: of.int(1) }));
    expect((await receiver.end()).condition).toBe('amqp:invalid-field');
  });
});
