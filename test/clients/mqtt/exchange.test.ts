import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { connect, type ConfirmChannel, type Message, type Options } from 'amqplib';
import { connectAsync, type IPublishPacket } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { startServer, useServer, type ServerOptions } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { data, LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { persistent, RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const INBOX = channelName('mqtt.~exchange');
const ON = { mqtt: { exchange: 'amq.topic' }, stomp: { enable: true } };
const server = useServer({ connectors: ['amqp', 'mqtt'], config: { connectors: ON } });

async function start(config: ConfigOverrides = {}, options: ServerOptions = {}): Promise<RunningBroker> {
  const whole = { connectors: ON, ...config };
  const own = await startServer({ connectors: ['amqp', 'mqtt'], alone: true, config: whole, ...options });
  onTestFinished(() => own.stop(0));
  return own;
}

const raw = (options: Parameters<typeof RawMqtt.open>[1] = {}, to = server()) =>
  RawMqtt.open(to.address('mqtt').port, options);

async function mqttJs() {
  const url = `mqtt://127.0.0.1:${server().address('mqtt').port}`;
  const client = await connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0 });
  onTestFinished(() => client.endAsync(true));
  return client;
}

async function amqp(to = server(), { login = '', vhost = '' } = {}): Promise<ConfirmChannel> {
  const connection = await connect(`amqp://${login}127.0.0.1:${to.address('amqp').port}/${vhost}`);
  connection.on('error', () => undefined);
  onTestFinished(() => connection.close().catch(() => undefined));
  return (await connection.createConfirmChannel()).on('error', () => undefined);
}

async function bound(channel: ConfirmChannel, key: string, options: Options.AssertQueue = {}) {
  const { queue } = await channel.assertQueue('', { exclusive: true, ...options });
  await channel.bindQueue(queue, 'amq.topic', key);
  return queue;
}

async function takeAll(channel: ConfirmChannel, queue: string): Promise<Message[]> {
  const messages: Message[] = [];
  for (let one; (one = await channel.get(queue, { noAck: true })) !== false;) messages.push(one);
  return messages;
}

const bodiesIn = async (channel: ConfirmChannel, queue: string) =>
  (await takeAll(channel, queue)).map(({ content }) => String(content));

function send(channel: ConfirmChannel, key: string, body: string, options: Options.Publish = {}) {
  channel.publish('amq.topic', key, Buffer.from(body), options);
  return channel.waitForConfirms();
}

describe('an MQTT publish', () => {
  it('is in the bound queues at its acknowledgement, with the properties that RabbitMQ gives it', async () => {
    const [channel, client] = [await amqp(), await mqttJs()];
    const queues = [];
    for (const key of ['out.v1.0', 'out.*.*', 'out.#', 'out.other']) queues.push(await bound(channel, key));
    const properties = {
      contentType: 'text/plain',
      correlationData: Buffer.from('7'),
      responseTopic: 'reply/to/me',
      messageExpiryInterval: 60,
      userProperties: { colour: ['red', 'blue'], CC: 'text' },
    };
    const correlationData = Buffer.of(0xff, 0);
    await client.publishAsync('out/v1.0', 'first', { qos: 0, properties: { correlationData } });
    await client.publishAsync('out/v1.0', 'second', { qos: 2, properties });
    const [first, second] = await takeAll(channel, queues[0]!);
    expect(first?.properties).toMatchObject({ deliveryMode: 1, correlationId: undefined });
    expect(first?.properties.headers).toHaveProperty('x-correlation-id');
    expect(second).toMatchObject({
      fields: { exchange: 'amq.topic', routingKey: 'out.v1.0' },
      properties: {
        contentType: 'text/plain',
        correlationId: '7',
        deliveryMode: 2,
        expiration: '60000',
        timestamp: expect.any(Number),
        headers: { colour: 'red', CC: 'text', 'x-reply-to-topic': 'reply.to.me' },
      },
    });
    for (const queue of queues.slice(1, 3))
      expect(await bodiesIn(channel, queue)).toEqual(['first', 'second']);
    expect(await bodiesIn(channel, queues[3]!)).toEqual([]);
  });

  it('reaches a stream and a STOMP subscriber, and so does a will', async () => {
    const [channel, stomp] = [await amqp(), await RawStomp.open(server().address('stomp').port)];
    onTestFinished(() => void stomp.socket.destroy());
    await channel.assertQueue('history', { arguments: { 'x-queue-type': 'stream' } });
    await channel.bindQueue('history', 'amq.topic', 'device.#');
    await stomp.call('CONNECT', ['accept-version:1.2']);
    await stomp.call('SUBSCRIBE', ['id:1', 'destination:/topic/device.gone']);
    const device = await raw({ will: { topic: 'device/gone', payload: Buffer.from('will'), qos: 1 } });
    expect(await device.publish('device/up', 'up')).toBe(0);
    await device.drop();
    expect(String((await stomp.next()).body)).toBe('will');
    const read: string[] = [];
    await channel.prefetch(10);
    await channel.consume('history', (one) => read.push(String(one?.content)), {
      arguments: { 'x-stream-offset': 'first' },
    });
    await expect.poll(() => read).toEqual(['up', 'will']);
  });

  it('is refused if a bound queue cannot take it', async () => {
    const [channel, client] = [await amqp(), await raw()];
    await bound(channel, 'full.#', { arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' } });
    const userProperties = { a: 'x'.repeat(65_535), b: 'x'.repeat(65_535) };
    expect([
      await client.publish('full/a', 'x', { properties: { userProperties } }),
      await client.publish(`full/${'x'.repeat(255)}`, 'x'),
      await client.publish(`unbound/${'x'.repeat(255)}`, 'x'),
      await client.publish('full/a', 'x'),
      await client.publish('full/a', 'x'),
      await client.publish('full/a', 'x', { qos: 2 }),
    ]).toEqual([0x97, 0x90, 0x10, 0, 0x97, 0x97]);
  });

  it.for(['reject-publish', 'reject-publish-dlx'])(
    'reaches nobody while a queue with %s is full, so that sending it again repeats nothing',
    async (overflow) => {
      const [channel, client, topic] = [await amqp(), await raw(), `held/${overflow}`];
      const limit = { 'x-max-length': 1, 'x-overflow': overflow };
      const full = await bound(channel, `held.${overflow}`, { arguments: limit });
      const other = await bound(channel, `held.${overflow}`);
      expect([await client.publish(topic, 'a'), await client.publish(topic, 'b')]).toEqual([0, 0x97]);
      expect(await bodiesIn(channel, full)).toEqual(['a']);
      expect(await client.publish(topic, 'b')).toBe(0);
      expect(await bodiesIn(channel, other)).toEqual(['a', 'b']);
    },
  );
});

describe('a publish to the exchange', () => {
  it('reaches MQTT subscribers with the properties that RabbitMQ gives it', async () => {
    const [channel, client] = [await amqp(), await mqttJs()];
    await client.subscribeAsync('in/+', { qos: 2 });
    const received = new Promise<IPublishPacket>((resolve) =>
      client.once('message', (_, __, one) => resolve(one)),
    );
    await send(channel, 'in.a', 'hello', {
      persistent: true,
      contentType: 'text/plain',
      correlationId: '7',
      expiration: '600000',
      headers: { text: 'a\nb', count: 3, flag: true, table: { a: 1 }, 'x-reply-to-topic': 'reply.to' },
    });
    const { properties, ...packet } = await received;
    expect(packet).toMatchObject({ topic: 'in/a', qos: 1, retain: false, payload: Buffer.from('hello') });
    expect({ ...properties, userProperties: { ...properties?.userProperties } }).toEqual({
      contentType: 'text/plain',
      correlationData: Buffer.from('7'),
      responseTopic: 'reply/to',
      messageExpiryInterval: expect.any(Number),
      userProperties: { text: 'a\uFFFDb', count: '3', flag: 'true' },
    });
  });

  it('waits in order for a disconnected session, from every protocol and as a dead letter', async () => {
    const away = await raw(persistent('away'));
    await away.subscribe('away/#');
    await away.disconnect();
    const [channel, stomp] = [await amqp(), await RawStomp.open(server().address('stomp').port)];
    const links = await LinkClient.connect(server().address('amqp').port);
    onTestFinished(() => (stomp.socket.destroy(), links.close()));
    const numbers = Array.from({ length: 1200 }, (_, i) => i);
    for (const i of numbers)
      channel.publish('amq.topic', 'away.n', Buffer.from(String(i)), { persistent: i % 3 === 0 });
    await channel.waitForConfirms();
    await stomp.call('CONNECT', ['accept-version:1.2']);
    await stomp.call('SEND', ['destination:/topic/away.stomp'], 'stomp');
    const properties = { replyTo: '/exchanges/amq.topic/reply.to' };
    await (await links.sender('/exchanges/amq.topic/away.link')).send({ body: data('link'), properties });
    const dying = { deadLetterExchange: 'amq.topic', deadLetterRoutingKey: 'away.dead', messageTtl: 0 };
    await bound(channel, 'dying', dying);
    await send(channel, 'dying', 'dead');
    const back = await raw(persistent('away'));
    for (const i of numbers) await back.receive({ payload: String(i), qos: i % 3 === 0 ? 1 : 0 });
    await back.receive({ topic: 'away/stomp', payload: 'stomp' });
    await back.receive({ topic: 'away/link', payload: 'link', properties: { responseTopic: 'reply/to' } });
    await back.receive({ topic: 'away/dead', payload: 'dead' });
    await (await raw({ clientId: 'away' })).disconnect();
  });

  it('is unroutable unless a subscription matches its key', async () => {
    const [channel, client, returned] = [await amqp(), await raw(), [] as string[]];
    channel.on('return', ({ content }: Message) => returned.push(String(content)));
    await send(channel, 'maybe.a', 'early', { mandatory: true });
    await client.subscribe('maybe/+', { qos: 0 });
    await send(channel, 'maybe.a', 'routed', { mandatory: true });
    await client.receive({ payload: 'routed' });
    await send(channel, 'maybe.+', 'no topic', { mandatory: true });
    expect(returned).toEqual(['early', 'no topic']);
  });
});

describe('the bridge', () => {
  it('gives every subscriber each message once, and none with No Local its own', async () => {
    const [channel, own, other] = [await amqp(), await raw(), await raw()];
    const queue = await bound(channel, 'echo.#');
    await own.subscribe('echo/#', { nl: true });
    await other.subscribe('echo/#');
    await own.publish('echo/a.b', 'mqtt');
    await send(channel, 'echo.a', 'amqp');
    await other.receive({ topic: 'echo/a.b', payload: 'mqtt' });
    for (const client of [own, other]) await client.receive({ payload: 'amqp' });
    expect([await own.rest(), await other.rest()]).toEqual([[], []]);
    expect(await bodiesIn(channel, queue)).toEqual(['mqtt', 'amqp']);
  });

  it('keeps what it confirmed through a crash, and removes its queue once it is off and has delivered it', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const [first, copy] = [join(folder.path, 'first'), join(folder.path, 'copy')];
    const testApi = { enable: true };
    const before = await start({ testApi }, { folder: first });
    const [channel, away] = [await amqp(before), await raw(persistent('away'), before)];
    await channel.assertQueue('kept');
    await channel.bindQueue('kept', 'amq.topic', 'out');
    await away.subscribe('in');
    await away.publish('out', 'mqtt', { qos: 2 });
    await away.disconnect();
    await send(channel, 'in', 'late', { persistent: true, headers: { 'x-delay': 3_600_000 } });
    await send(channel, 'in', 'amqp', { persistent: true });
    await expect.poll(() => before.broker.queueStats(channelName('mqtt.~session.away'))?.ready).toBe(1);
    cpSync(first, copy, { recursive: true, filter: (path) => !/\/lock-[^/]*$|\.socket$/.test(path) });

    const after = await start({ testApi, connectors: {} }, { folder: copy });
    expect(await bodiesIn(await amqp(after), 'kept')).toEqual(['mqtt']);
    const back = await raw(persistent('away'), after);
    await back.receive({ payload: 'amqp' });
    await new AdminApi(after).call('POST', 'test/clock', { advanceMs: 3_600_000 });
    await back.receive({ payload: 'late' });
    await expect.poll(() => after.broker.queueStats(INBOX)).toBeUndefined();
    expect([await back.publish('out', 'off'), await back.rest()]).toEqual([0x10, []]);
  });

  it('reaches the alternate exchange or a stored subscription if it is routed before MQTT has started', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const topology = {
      exchanges: [{ name: 'joined', type: 'topic', arguments: { 'alternate-exchange': 'amq.fanout' } }],
      queues: ['unrouted', { name: 'expiring', arguments: { 'x-dead-letter-exchange': 'joined' } }],
      bindings: [
        { source: 'amq.fanout', destination: 'unrouted', routingKey: '' },
        { source: 'amq.topic', destination: 'expiring', routingKey: '#' },
      ],
    };
    const clock = new SystemClock();
    const restart = (sessions: { name: string; subscriptions: { filter: string }[] }[]) =>
      start(
        { connectors: { mqtt: { exchange: 'joined', sessions }, amqp: topology } },
        { folder: folder.path, clock },
      );
    const declared = { name: 'new', subscriptions: [{ filter: 'declared' }] };
    const before = await restart([declared]);
    await (await raw(persistent('away'), before)).subscribe('$share/g/stored');
    await (await raw({}, before)).subscribe('clean');
    const channel = await amqp(before);
    for (const key of ['nobody', 'stored', 'declared', 'clean'])
      await send(channel, key, key, { persistent: true, expiration: 600_000 });
    await before.stop(0);
    clock.now = () => Date.now() + 601_000;

    const after = await restart([declared]);
    await (await raw(persistent('away'), after)).receive({ payload: 'stored' });
    await (await raw(persistent('new'), after)).receive({ payload: 'declared' });
    expect(await bodiesIn(await amqp(after), 'unrouted')).toEqual(['nobody', 'clean']);
  });

  it('goes on in order after the store had no room', async () => {
    const [journal, log] = [new MemoryJournal(), warningLog()];
    const own = await start({ testApi: { enable: true } }, { journal, log });
    const [channel, client] = [await amqp(own), await raw(persistent('slow'), own)];
    await client.subscribe('in');
    for (const body of ['1', '2'])
      await send(channel, 'in', body, { persistent: true, headers: { 'x-delay': Number(body) * 1_000_000 } });
    journal.faults.lowSpace = true;
    await new AdminApi(own).call('POST', 'test/clock', { advanceMs: 3_600_000 });
    await expect.poll(() => log.lines.join()).toContain('wait to be passed');
    journal.faults.lowSpace = false;
    for (const payload of ['1', '2']) await client.receive({ payload });
    expect(await client.rest()).toEqual([]);
  });

  it('works before the first MQTT connection and after a reset, and does not pass on declared retained messages', async () => {
    const mqtt = {
      ...ON.mqtt,
      sessions: [{ name: 'declared', subscriptions: [{ filter: 'in' }] }],
      retained: [{ name: 'out', payload: 'declared' }],
    };
    const topology = {
      queues: ['all'],
      bindings: [{ source: 'amq.topic', destination: 'all', routingKey: 'out' }],
    };
    const own = await start({
      testApi: { enable: true },
      trace: { enable: true },
      connectors: { mqtt, amqp: topology },
    });
    const [channel, api] = [await amqp(own), new AdminApi(own)];
    for (const text of ['before', 'after']) {
      expect(await bodiesIn(channel, 'all')).toEqual([]);
      await send(channel, 'in', text);
      await api.call('POST', 'test/wait', { channel: 'mqtt.~session.declared', text });
      await api.call('POST', 'resources/mqtt-topic/out/publish', { body: text });
      await api.call('POST', 'test/wait', { channel: 'amqp.default.all', text });
      await api.call('POST', 'test/reset', {});
      await api.call('POST', 'test/idle', { timeoutMs: 10_000 });
    }
  });

  it('checks a publisher under its own protocol, and each MQTT subscriber for the topic', async () => {
    const rule = (ClientID: string, Channel: string) => ({
      ClientID,
      Channel,
      Queues: true,
      Read: true,
      Write: true,
    });
    const policyData = JSON.stringify([rule('app', 'amqp\\..*'), rule('ann', 'mqtt\\.(ann/.*|#)')]);
    const own = await start({ authorization: { enable: true, policyData } });
    const [channel, ann] = [await amqp(own, { login: 'app:x@' }), await raw({ username: 'ann' }, own)];
    const queue = await bound(channel, '#');
    expect([await ann.publish('secret', 'refused'), await ann.publish('ann/1', 'allowed')]).toEqual([
      0x87, 0,
    ]);
    expect(await bodiesIn(channel, queue)).toEqual(['allowed']);
    await ann.subscribe('#');
    for (const key of ['secret', 'ann.1']) await send(channel, key, key);
    await ann.receive({ payload: 'ann.1' });
    await expect(send(await amqp(own, { login: 'ann:x@' }), 'ann.1', 'x')).rejects.toThrow();
  });

  it('says what is wrong with its exchange, and works once that is right', async () => {
    const log = warningLog();
    const connectors = { mqtt: { exchange: 'things', vhost: 'shop' } };
    await expect(start({ connectors }, { connectors: ['mqtt'] })).rejects.toThrow(/CONNECTORS_AMQP_ENABLE/);
    const own = await start({ connectors }, { log });
    expect(log.lines.join()).toContain("exchange 'things' in vhost 'shop' does not exist");
    const [channel, client] = [await amqp(own, { vhost: 'shop' }), await raw({}, own)];
    await channel.assertExchange('things', 'fanout');
    client.send(client.publishOf('a', 'x'));
    const reasonString = expect.stringMatching(/has the type fanout.*CONNECTORS_MQTT_EXCHANGE/);
    await client.expect({ reasonCode: 0x83, properties: { reasonString } });
    await channel.deleteExchange('things');
    await channel.assertExchange('things', 'topic');
    expect(await client.publish('a', 'x')).toBe(0x10);
    await client.subscribe('#');
    await send(channel, 'a', 'other exchange');
    channel.publish('things', 'a', Buffer.from('right'));
    await client.receive({ payload: 'right' });
  });
});
