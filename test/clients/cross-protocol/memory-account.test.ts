import { once } from 'node:events';
import { connect, type ChannelModel } from 'amqplib';
import { connectAsync, type MqttClient } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { createMemoryJournal } from '../../../src/journal/memory/index.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { metricsOf, urlOf, useServer } from '../../support/broker/server.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';

const MIB = 2 ** 20;
const BODY = Buffer.alloc(MIB / 4);
const ignore = (): void => undefined;
const server = useServer({
  journal: createMemoryJournal(),
  config: {
    store: { memoryMaxBytes: 16 * MIB },
    connections: { memoryMaxBytes: 4 * MIB },
    connectors: { stomp: { enable: true } },
  },
});

async function report(): Promise<Json<'Memory'>> {
  return (await (await fetch(`${urlOf(server(), 'api')}/api/v1/memory`)).json()) as Json<'Memory'>;
}

async function openAmqp(): Promise<ChannelModel> {
  return (await connect(`amqp://127.0.0.1:${server().address('amqp').port}`)).on('error', ignore);
}

async function openMqtt(): Promise<MqttClient> {
  const client = await connectAsync(`mqtt://127.0.0.1:${server().address('mqtt').port}`, {
    protocolVersion: 5,
    reconnectPeriod: 0,
  });
  onTestFinished(() => client.endAsync(true));
  return client.on('error', ignore);
}

async function openStomp(): Promise<RawStomp> {
  const client = await RawStomp.open(server().address('stomp').port);
  onTestFinished(() => void client.socket.destroy());
  await client.call('CONNECT', ['accept-version:1.2']);
  return client;
}

it('closes a consumer that does not read, and requeues its message', async () => {
  const channel = await (await openAmqp()).createConfirmChannel();
  await channel.assertQueue('unread');
  channel.sendToQueue('unread', Buffer.alloc(24 * MIB));
  await channel.waitForConfirms();
  const client = await openStomp();
  client.socket.pause();
  client.send('SUBSCRIBE', ['id:1', 'destination:/amq/queue/unread', 'ack:client']);
  await expect
    .poll(async () => (await report()).actions[0], { timeout: 10_000 })
    .toMatchObject({ action: 'closed', name: expect.stringMatching(/^stomp-/) as string });
  await expect.poll(() => channel.checkQueue('unread')).toMatchObject({ messageCount: 1, consumerCount: 0 });
  expect(await metricsOf(server())).toContain('polymq_memory_actions_total{action="closed"} 1');
});

it('tells the client of an endless transaction why it is closed', async () => {
  const client = await openStomp();
  await client.call('BEGIN', ['transaction:t']);
  for (let i = 0; i < 6; i++)
    client.send('SEND', ['destination:/queue/open', 'transaction:t'], 'x'.repeat(MIB));
  expect((await client.next()).body.toString()).toContain('CONNECTIONS_MEMORY_MAX_BYTES');
});

it('blocks only the publisher of the queue that fills the memory, and loses none of its messages', async () => {
  const flooder = await openAmqp();
  const flood = await flooder.createChannel();
  const other = await (await openAmqp()).createConfirmChannel();
  for (const name of ['large', 'small']) await other.assertQueue(name, { durable: false });
  for (let i = 0; i < 80; i++) flood.sendToQueue('large', BODY);
  expect(String(await once(flooder, 'blocked'))).toMatch(/large' holds too much/);
  other.sendToQueue('small', BODY);
  await other.waitForConfirms();
  const { holders, actions } = await report();
  expect(actions[0]).toMatchObject({ action: 'refused', kind: 'queue', name: holders[0]?.name });
  expect(server().broker.resourceAlarms()).toEqual([]);
  let received = 0;
  await other.consume('large', () => received++, { noAck: true });
  await expect.poll(() => received, { timeout: 10_000 }).toBe(80);
});

it('makes a route wait for a full queue in memory, instead of raising the alarm', async () => {
  const channel = await (await openAmqp()).createConfirmChannel();
  await channel.assertQueue('feed');
  await channel.assertQueue('fed', { durable: false });
  for (let i = 0; i < 80; i++) channel.sendToQueue('feed', BODY, { persistent: true });
  await channel.waitForConfirms();
  const response = await fetch(`${urlOf(server(), 'api')}/api/v1/resources/route`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'feeding', from: 'amqp.default.feed', to: 'amqp.default.fed' }),
  });
  expect(response.status, await response.text()).toBe(201);
  await expect
    .poll(async () => (await report()).actions[0]?.name, { timeout: 30_000 })
    .toBe('amqp.default.fed');
  expect(server().broker.resourceAlarms()).toEqual([]);
  let received = 0;
  await channel.consume('fed', () => received++, { noAck: true });
  await expect.poll(() => received, { timeout: 30_000 }).toBe(80);
});

it('keeps one body for all transient queues of a fan-out, until the last one lets it go', async () => {
  const channel = await (await openAmqp()).createConfirmChannel();
  const storedMib = async (): Promise<number> =>
    Math.floor(((await report()).parts[0]?.usedBytes ?? 0) / MIB);
  for (const name of 'abc') {
    await channel.assertQueue(name, { durable: false });
    await channel.bindQueue(name, 'amq.fanout', '');
  }
  channel.publish('amq.fanout', '', Buffer.alloc(2 * MIB));
  await channel.waitForConfirms();
  for (const name of 'abc') {
    expect(await storedMib()).toBe(2);
    await channel.deleteQueue(name);
  }
  expect(await storedMib()).toBe(0);
});

it('gives a healthy MQTT subscriber every message beside a stalled one', async () => {
  const [stalled, healthy] = await Promise.all([openMqtt(), openMqtt()]);
  for (const client of [stalled, healthy]) await client.subscribeAsync('camera', { qos: 1 });
  stalled.stream.unpipe().pause();
  for (let i = 0; i < 80; i++)
    await Promise.all([
      new Promise((resolve) => healthy.once('message', resolve)),
      healthy.publishAsync('camera', BODY, { qos: 1 }),
    ]);
  expect(server().broker.resourceAlarms()).toEqual([]);
  expect(await metricsOf(server())).toMatch(/messages_dropped_total\{reason="queue-full"\} [1-9]/);
});

it('refuses retained messages before they raise the alarm', async () => {
  const client = await openMqtt();
  const retainMany = async (): Promise<void> => {
    for (let i = 0; i < 80; i++) await client.publishAsync(`kept/${i}`, BODY, { qos: 1, retain: true });
  };
  await expect(retainMany()).rejects.toThrow('Quota exceeded');
  expect(server().broker.resourceAlarms()).toEqual([]);
});
