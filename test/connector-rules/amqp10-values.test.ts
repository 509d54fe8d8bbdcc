import { useBroker } from './support/brokers.ts';
import { connect as connectAmqp, type Message } from 'amqplib';
import { describe, expect, it, onTestFinished } from 'vitest';
import { encodeMessage } from '../../src/transport/amqp10/message/build.ts';
import { of, type Value } from '../../src/transport/amqp10/types/value.ts';
import { AdminApi } from '../support/protocol-helpers/admin-api.ts';
import { LinkClient } from '../support/protocol-helpers/amqp10-links.ts';
import { amqpDriver } from './drivers/amqp.ts';
import { EACH_DRIVER, newName, openQueue, take } from './support/clients.ts';

const SHORT = '{"text":"grüße✓"}';
const LONG = JSON.stringify({ text: 'ü'.repeat(200) });
const VALUES = [SHORT, LONG].flatMap((text) => [
  { text, value: of.string(text) },
  { text, value: of.binary(Buffer.from(text)) },
]);
const bodyOf = (value: Value) => ({ kind: 'value', value }) as const;

const broker = useBroker({});

async function open(name = newName()) {
  const client = await LinkClient.connect(broker().address('amqp').port);
  onTestFinished(() => client.close());
  await client.manage('PUT', `/queues/${name}`, {});
  const address = `/queues/${name}`;
  const sender = await client.sender(address);
  const send = (value: Value) => sender.send({ header: { durable: true }, body: bodyOf(value) });
  return { client, name, address, send, channel: amqpDriver.channelOf(name), api: new AdminApi(broker()) };
}

describe('an AMQP 1.0 body that is a string or binary value', () => {
  const others = EACH_DRIVER.filter(([, { connector }]) => connector !== amqpDriver.connector);

  it.each(others)('is plain after a route to %s', async (_, driver) => {
    const [{ api, channel, send }, target] = [await open(), await openQueue(driver, broker())];
    await api.create('route', { from: channel, to: target.entry });
    for (const { text, value } of VALUES) {
      await send(value);
      const received = await take(target.client, target.name);
      await received.ack();
      expect(received.body).toBe(text);
    }
  });

  it('is plain in a peek through an alias', async () => {
    const { api, channel, send } = await open();
    await api.call('POST', 'aliases', { alias: 'values', channel });
    for (const { value } of VALUES) await send(value);
    expect(await api.call('GET', 'queues/values/messages')).toMatchObject({
      messages: VALUES.map(({ text }) => ({ body: text })),
    });
  });

  it('is still that value for AMQP 1.0, also after a route', async () => {
    const [source, target] = [await open(), await open()];
    await source.api.create('route', { from: source.channel, to: target.channel });
    const receiver = await target.client.receiver(target.address);
    for (const { value } of VALUES)
      for (const { send } of [target, source]) {
        await send(value);
        expect((await receiver.take(1))[0]?.body).toEqual(bodyOf(value));
      }
  });

  it('is encoded for AMQP 0-9-1, as in RabbitMQ', async () => {
    const { name, send } = await open();
    const connection = await connectAmqp(`amqp://127.0.0.1:${broker().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createChannel();
    const values = [...VALUES.map(({ value }) => value), of.string(''), of.int(7)];
    const seen: (Message | false | null)[] = [];
    for (const value of [...values, ...values]) await send(value);
    while (seen.length < values.length) seen.push(await channel.get(name, { noAck: true }));
    await channel.consume(name, (message) => seen.push(message), { noAck: true });
    await expect.poll(() => seen.length, { interval: 5 }).toBe(2 * values.length);
    expect(seen).toMatchObject(
      [...values, ...values].map((value) => ({
        content: encodeMessage({ body: bodyOf(value) }),
        properties: { type: 'amqp-1.0' },
      })),
    );
  });
});
