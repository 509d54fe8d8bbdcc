import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { connectAsync } from 'mqtt';
import { beforeAll, expect, it } from 'vitest';
import { urlOf, useServer } from '../../../support/broker/server.ts';

const server = useServer({
  connectors: ['amqp', 'mqtt'],
  config: {
    connectors: {
      amqp: { managementEnable: true, managementPort: 0 },
      mqtt: { exchange: 'amq.topic', maxQueuedMessages: 5 },
    },
  },
});
let connection: ChannelModel;
let channel: ConfirmChannel;

const url = (listener: string) => urlOf(server(), listener).replace('http', listener);
const api = (path: string, init?: RequestInit) =>
  fetch(`${urlOf(server(), 'amqp-management')}/api/${path}`, init);
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 30_000, interval: 20 });
const statusOf = async (name: string) =>
  ((await (await api('shovels')).json()) as { name: string }[]).find((one) => one.name === name);

function put(name: string, value: object): Promise<Response> {
  const body = JSON.stringify({
    value: { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'reconnect-delay': 0.2, ...value },
  });
  return api(`parameters/shovel/%2F/${name}`, { method: 'PUT', body });
}

beforeAll(async () => {
  connection = (await connect(url('amqp'))).on('error', () => undefined);
  channel = await connection.createConfirmChannel();
});

it.each([true, false])(
  'copies the first message of each new source exchange, durable: %s',
  async (durable) => {
    const name = `late-${String(durable)}`;
    await put(name, { 'src-exchange': name, 'src-exchange-key': 'k', 'dest-queue': name });
    for (const forwarded of [1, 2]) {
      await channel.assertExchange(name, 'direct', { durable });
      for (const key of ['other', 'k']) channel.publish(name, key, Buffer.from('x'));
      await eventually(() => statusOf(name)).toMatchObject({ forwarded });
      await channel.deleteExchange(name);
    }
  },
);

it('waits for room in the queue of an MQTT subscriber', async () => {
  const options = { clientId: 'device', clean: false, reconnectPeriod: 0 };
  const device = await connectAsync(url('mqtt'), options);
  await device.subscribeAsync('readings', { qos: 1 });
  await device.endAsync();
  await channel.assertQueue('readings');
  const bodies = Array.from({ length: 12 }, (_, index) => String(index));
  for (const body of bodies) channel.sendToQueue('readings', Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
  await put('readings', { 'src-queue': 'readings', 'dest-exchange': 'amq.topic' });
  await eventually(() => statusOf('readings')).toMatchObject({
    forwarded: 5,
    reason: expect.stringContaining('MQTT'),
  });
  const seen: string[] = [];
  device.on('message', (_, body) => seen.push(String(body))).reconnect();
  await eventually(() => seen).toEqual(bodies);
  await device.endAsync();
});

it("keeps the routing keys of a retry queue's messages, by which they are dead-lettered", async () => {
  const old = await connect(`${url('amqp')}/old`);
  const there = await old.createConfirmChannel();
  await there.assertQueue('retry');
  await there.bindQueue('retry', 'amq.fanout', '');
  there.publish('amq.fanout', 'job', Buffer.from('x'));
  await there.waitForConfirms();
  await old.close();
  await channel.assertQueue('retry', { messageTtl: 1, deadLetterExchange: 'amq.direct' });
  await channel.assertQueue('work');
  await channel.bindQueue('work', 'amq.direct', 'job');
  await put('retry', { 'src-uri': `${url('amqp')}/old`, 'src-queue': 'retry', 'dest-queue': 'retry' });
  await eventually(() => channel.checkQueue('work')).toMatchObject({ messageCount: 1 });
});
