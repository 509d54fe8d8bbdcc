import { CreateScheduleCommand, SchedulerClient } from '@aws-sdk/client-scheduler';
import { connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished, vi } from 'vitest';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { LARGE, QUOTA_BYTES, quotasFor, usedBytes } from '../../connector-rules/support/storage-quotas.ts';
import { arnOf, openAws } from '../../support/uniform-clients/aws.ts';
import { startServer, urlOf, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const FULL = LARGE + LARGE;
const storage = [
  ...quotasFor(['fanned', 'commit', 'later', 'unbound', 'rejects', 'cycle', 'shovelled', 'inner', 'timed']),
  ...quotasFor(['origin', 'goal', 'copied', 'behind']),
  ...['kept', 'bridged', 'wills'].map((name) => ({ name, channels: [`mqtt.${name}/#`], bytes: QUOTA_BYTES })),
];
const warn = vi.fn();
const log: Log = { ...silentLog, warn, child: () => log };
const server = useServer({
  log,
  // In a cluster, the next send may come before the nodes have exchanged their counts.
  alone: true,
  config: {
    quotas: { storage },
    testApi: { enable: true },
    connectors: { amqp: { managementEnable: true, managementPort: 0 }, mqtt: { exchange: 'amq.topic' } },
  },
});
const api = () => new AdminApi(server());
const advance = (advanceMs: number) => api().call('POST', 'test/clock', { advanceMs });
const readyIn = (channel: string) => server().broker.queueStats(channelName(channel))?.ready;
const ready = (queue: string) => readyIn(`amqp.default.${queue}`);

async function amqp(...queues: readonly string[]) {
  const connection = await connect({ hostname: '127.0.0.1', port: server().address('amqp').port });
  onTestFinished(() => connection.close());
  const channel = await connection.createConfirmChannel();
  for (const queue of queues) await channel.assertQueue(queue);
  /** Resolves with whether the publish was confirmed. */
  const send = (key: string, body: string, exchange = '', options = {}) =>
    new Promise<boolean>((done) =>
      channel.publish(exchange, key, Buffer.from(body), options, (error) => done(error === null)),
    );
  return { connection, channel, send };
}

async function mqtt(options = {}) {
  const { port } = server().address('mqtt');
  const client = await connectAsync({
    host: '127.0.0.1',
    port,
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  });
  onTestFinished(() => client.endAsync(true));
  return client;
}

it('refuses a whole fan-out with its reason, and confirms the publishes around it', async () => {
  const { channel, send } = await amqp('fanned', 'beside');
  for (const queue of ['fanned', 'beside']) await channel.bindQueue(queue, 'amq.fanout', '');
  await send('fanned', FULL);
  const returned = new Promise((done) => channel.once('return', done));
  const sends = [send('beside', 'a'), send('', 'b', 'amq.fanout', { mandatory: true }), send('beside', 'c')];
  expect(await Promise.all(sends)).toEqual([true, false, true]);
  expect(await returned).toHaveProperty(
    'fields.replyText',
    expect.stringContaining("storage quota 'fanned'"),
  );
  expect([ready('fanned'), ready('beside')]).toEqual([1, 2]);
  await expect(api().send('amqp.default.fanned')).rejects.toThrow('507 The storage quota');
  await channel.purgeQueue('fanned');
  expect(await send('', 'd', 'amq.fanout')).toBe(true);
});

it('closes only the channel of a transaction, and stores nothing of it', async () => {
  const { connection, send } = await amqp('commit', 'along');
  await send('commit', FULL);
  const channel = await connection.createChannel();
  const closed = new Promise((done) => channel.once('error', done));
  // amqplib has no method for tx.select.
  const TX_SELECT = 0x5a000a;
  await (channel as unknown as { rpc(...args: unknown[]): Promise<void> }).rpc(TX_SELECT, {}, TX_SELECT + 1);
  for (const queue of ['along', 'commit']) channel.sendToQueue(queue, Buffer.from('a'));
  expect(String(await closed)).toMatch(/406.*storage quota 'commit'/);
  expect(await send('along', 'b')).toBe(true);
  expect([ready('commit'), ready('along')]).toEqual([1, 1]);
});

it.each(['later', 'unbound'])(
  'limits the delayed messages of the exchange %s, and delivers those that it has confirmed',
  async (name) => {
    const { channel, send } = await amqp(name);
    await channel.assertExchange(name, 'x-delayed-message', { arguments: { 'x-delayed-type': 'fanout' } });
    if (name === 'later') await channel.bindQueue(name, name, '');
    const delayed = { headers: { 'x-delay': 3_600_000 } };
    expect([await send('', FULL, name, delayed), await send('', 'a', name, delayed)]).toEqual([true, false]);
    await channel.bindQueue(name, name, '');
    await advance(3_600_000);
    await expect.poll(() => ready(name)).toBe(1);
  },
);

it('refuses a delayed message for a queue whose quota is used up', async () => {
  const { channel, send } = await amqp('behind');
  await channel.assertExchange('slow', 'x-delayed-message', { arguments: { 'x-delayed-type': 'fanout' } });
  await channel.bindQueue('behind', 'slow', '');
  await send('behind', FULL);
  expect(await send('', 'a', 'slow', { headers: { 'x-delay': 1000 } })).toBe(false);
});

it('stores a dead letter under a full quota', async () => {
  const { channel, send } = await amqp('rejects-dead');
  await channel.assertQueue('rejects', { deadLetterExchange: '', deadLetterRoutingKey: 'rejects-dead' });
  await send('rejects', FULL);
  await channel.consume('rejects', (message) => channel.reject(message!, false));
  await expect.poll(() => ready('rejects-dead')).toBe(1);
  expect(await send('rejects', 'a')).toBe(false);
});

it('keeps a rejected message whose dead letters would multiply beyond twice the limit', async () => {
  const { channel, send } = await amqp('cycle-sink');
  await channel.assertExchange('cycle', 'fanout');
  await channel.assertQueue('cycle', { deadLetterExchange: 'cycle' });
  for (const queue of ['cycle', 'cycle-sink']) await channel.bindQueue(queue, 'cycle', '');
  await send('cycle', FULL);
  let deliveries = 0;
  await channel.consume('cycle', (message) => {
    if (++deliveries < 3) channel.reject(message!, false);
  });
  await expect.poll(() => deliveries).toBe(3);
  expect(ready('cycle-sink')).toBe(1);
});

it('makes a shovel wait at twice the limit, and loses nothing', async () => {
  const { channel, send } = await amqp('source', 'shovelled');
  await send('shovelled', FULL + FULL);
  await send('source', 'a');
  const value = {
    'src-uri': 'amqp://',
    'src-queue': 'source',
    'dest-uri': 'amqp://',
    'dest-queue': 'shovelled',
  };
  await api().create('amqp-shovel', { name: 'mover', vhost: '/', value });
  const headers = { authorization: `Basic ${btoa('guest:guest')}` };
  const shovels = async () =>
    (await fetch(`${urlOf(server(), 'amqp-management')}/api/shovels`, { headers })).json();
  await expect.poll(shovels).toMatchObject([{ blocked_status: 'blocked' }]);
  expect(await channel.purgeQueue('shovelled')).toEqual({ messageCount: 1 });
  await expect.poll(() => ready('shovelled')).toBe(1);
});

it('routes within a full quota, until copies have doubled it', async () => {
  const { channel, send } = await amqp('inner-a', 'inner-b', 'inner-c');
  await channel.assertExchange('inner', 'fanout');
  for (const queue of ['inner-b', 'inner-c']) await channel.bindQueue(queue, 'inner', '');
  await send('inner-a', FULL);
  await api().create('route', { from: 'amqp.default.inner-a', to: 'amqp.default.inner' });
  await expect.poll(() => ready('inner-c')).toBe(1);
  await channel.assertQueue('inner-d');
  const { id } = await api().create('route', { from: 'amqp.default.inner-b', to: 'amqp.default.inner-d' });
  await expect.poll(async () => JSON.stringify(await api().get('route', id))).toContain('storage quota');
});

it("counts a route's dead letters for both of its ends, and logs each refused channel", async () => {
  const { channel, send } = await amqp('origin', 'origin-other');
  await api().create('sqs-queue', { name: 'goal' });
  await api().create('route', { name: 'r', from: 'amqp.default.origin', to: 'sqs.goal' });
  // SQS takes no binary body.
  channel.sendToQueue('origin', Buffer.alloc(QUOTA_BYTES, 255));
  await expect.poll(() => readyIn('routes.r.dead-letters')).toBe(1);
  expect(await usedBytes(server(), 'goal')).toBeGreaterThan(QUOTA_BYTES);
  for (const queue of ['origin', 'origin-other']) {
    await channel.bindQueue(queue, 'amq.direct', queue);
    expect(await send(queue, 'a', 'amq.direct')).toBe(false);
    expect(warn.mock.calls.flat()).toContainEqual(
      expect.objectContaining({ quota: 'origin', channel: `amqp.default.${queue}` }),
    );
  }
  await api().call('POST', 'queues/routes.r.dead-letters/purge', {});
  expect(await send('origin', 'a')).toBe(true);
});

it("counts a shovel's own queue for its source exchange", async () => {
  const { channel, send } = await amqp();
  await channel.assertExchange('copied', 'fanout');
  const value = {
    'src-uri': 'amqp://',
    'src-exchange': 'copied',
    'src-exchange-key': '',
    'dest-uri': 'amqp://',
    'dest-queue': 'absent',
    'dest-predeclared': true,
  };
  await api().create('amqp-shovel', { name: 'copier', vhost: '/', value });
  await expect.poll(() => send('', FULL, 'copied')).toBe(false);
});

it('retries a schedule beyond its retry policy, and fires the others of its group meanwhile', async () => {
  const aws = openAws({ port: () => server().address('aws').port });
  onTestFinished(() => aws.cut());
  const { now } = await api().call<{ now: string }>('GET', 'test/clock');
  const at = new Date(new Date(now).getTime() + 100_000).toISOString().slice(0, 19);
  for (const name of ['timed', 'punctual']) {
    await api().create('sqs-queue', { name });
    const Target = { Arn: arnOf('sqs', name), RoleArn: 'arn:aws:iam::000000000000:role/r', Input: 'tick' };
    await new SchedulerClient(aws.config).send(
      new CreateScheduleCommand({
        Name: name,
        ScheduleExpression: `at(${at})`,
        FlexibleTimeWindow: { Mode: 'OFF' },
        Target: { ...Target, RetryPolicy: { MaximumRetryAttempts: 1, MaximumEventAgeInSeconds: 60 } },
      }),
    );
  }
  await api().call('POST', 'queues/sqs.timed/messages', { messages: [{ body: FULL }] });
  await advance(300_000);
  await expect.poll(() => readyIn('sqs.punctual')).toBe(1);
  expect(readyIn('sqs.timed')).toBe(1);
  await api().call('POST', 'queues/sqs.timed/purge', {});
  await advance(3_600_000);
  await expect.poll(() => readyIn('sqs.timed')).toBe(1);
});

it('counts retained messages, and lets a client delete them', async () => {
  const client = await mqtt();
  const retain = (topic: string, body: string) => client.publishAsync(topic, body, { qos: 1, retain: true });
  await retain('kept/a', FULL);
  await expect(retain('kept/b', 'b')).rejects.toThrow('Quota exceeded');
  await retain('free/b', 'b');
  await retain('kept/a', '');
  expect(await usedBytes(server(), 'kept')).toBe(0);
  await retain('kept/b', 'b');
});

it("stores no will and no retained message in a session's queue beyond twice the limit", async () => {
  const session = { clientId: 'heir', clean: false, properties: { sessionExpiryInterval: 3600 } };
  const sender = await mqtt();
  await sender.publishAsync('retained/a', 'a', { qos: 1, retain: true });
  const absent = await mqtt(session);
  await absent.subscribeAsync('wills/#', { qos: 1 });
  await absent.endAsync();
  await sender.publishAsync('wills/a', FULL + FULL, { qos: 1 });
  (await mqtt({ will: { topic: 'wills/b', payload: 'will', qos: 1 } })).stream.destroy();
  await expect.poll(() => JSON.stringify(warn.mock.calls)).toContain('Failed to publish an MQTT will');

  const heir = await mqtt({ ...session, clientId: 'other', customHandleAcks: () => undefined });
  const retained = new Promise((done) => heir.once('message', (_topic, _body, { qos }) => done(qos)));
  await heir.subscribeAsync(['wills/none', 'retained/#'], { qos: 1 });
  expect(await retained).toBe(0);
});

it('counts an absent MQTT session for its filter, also for publishes to the exchange', async () => {
  const device = await mqtt({
    clientId: 'device',
    clean: false,
    properties: { sessionExpiryInterval: 3600 },
  });
  await device.subscribeAsync(['bridged/+', 'news'], { qos: 1 });
  await device.endAsync();
  const client = await mqtt();
  await client.publishAsync('bridged/a', FULL, { qos: 1 });
  await expect(client.publishAsync('bridged/a', 'a', { qos: 1 })).rejects.toThrow('Quota exceeded');
  await client.publishAsync('news', 'a', { qos: 1 });
  expect(await (await amqp()).send('bridged.a', 'a', 'amq.topic')).toBe(false);
});

it('does not start with a pattern that would never match', async () => {
  const quotas = { storage: [{ name: 'shop', channels: [arnOf('sqs', 'shop')], bytes: 1 }] };
  await expect(startServer({ alone: true, config: { quotas } })).rejects.toThrow("Write 'sqs.shop'");
});
