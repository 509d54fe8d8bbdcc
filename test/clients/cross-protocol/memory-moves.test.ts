import { connect, type ConfirmChannel } from 'amqplib';
import { connect as connectMqtt } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import { callHttp } from '../../../bench/client/call-http.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const MIB = 2 ** 20;
const LIMIT_BYTES = 16 * MIB;

async function start(options: ServerOptions): Promise<RunningBroker> {
  const server = await startServer({ connectors: ['amqp', 'aws', 'gcp'], alone: true, ...options });
  onTestFinished(() => server.stop());
  return server;
}

async function report(server: RunningBroker): Promise<Json<'Memory'>> {
  return (await (await fetch(`${urlOf(server, 'api')}/api/v1/memory`)).json()) as Json<'Memory'>;
}

async function openChannel(server: RunningBroker): Promise<ConfirmChannel> {
  const connection = await connect(`amqp://127.0.0.1:${server.address('amqp').port}`, { noDelay: true });
  return connection.on('error', () => undefined).createConfirmChannel();
}

describe('a route whose durable target holds too much of the memory', () => {
  const BALLAST = channelName('ballast');

  it.each([
    { to: 'sqs.fed.fifo', holder: 'sqs.fed.fifo' },
    { to: 'sqs.fed', holder: 'sqs.fed' },
    { to: 'gcp.fed', holder: 'gcp.sub.fed' },
  ])('keeps its messages in the source until there is room: $to', async ({ to, holder }) => {
    const server = await start({
      config: {
        store: { engine: 'memory', memoryMaxBytes: LIMIT_BYTES },
        connectors: { aws: { queues: ['fed', 'fed.fifo'] }, amqp: { queues: ['feed'] } },
      },
    });
    const { broker } = server;
    const gcp = (path: string, body: object) =>
      callHttp(server.address('gcp').port, 'PUT', `/v1/projects/p/${path}`, body);
    await gcp('topics/fed', {});
    await gcp('subscriptions/fed', { topic: 'projects/p/topics/fed' });
    const route = { name: 'r', from: 'amqp.default.feed', to };
    await callHttp(server.address('api').port, 'POST', '/api/v1/resources/route', route);
    const channel = await openChannel(server);
    const feed = async (count: number) => {
      for (let i = 0; i < count; i++) channel.sendToQueue('feed', Buffer.from('m'), { persistent: true });
      await channel.waitForConfirms();
    };
    const arrived = () => broker.queueStats(channelName(holder))?.ready;
    await feed(1000);
    await expect.poll(arrived).toBe(1000);

    await broker.change([{ do: 'create-queue', channel: BALLAST, settings: { durable: false } }]);
    const freeBytes = LIMIT_BYTES - ((await report(server)).parts[0]?.usedBytes ?? 0);
    await broker.send([{ channel: BALLAST, body: Buffer.alloc(freeBytes - MIB / 4) }], { form: 'send' });
    await feed(10);
    await expect.poll(async () => (await report(server)).actions[0]?.name).toBe(holder);
    expect([arrived(), broker.resourceAlarms()]).toEqual([1000, []]);

    await broker.change([{ do: 'delete-queue', channel: BALLAST }]);
    await expect.poll(arrived).toBe(1010);
  });

  it('still empties a source that holds more', async () => {
    const server = await start({
      config: {
        store: { engine: 'memory', memoryMaxBytes: LIMIT_BYTES },
        connectors: { aws: { queues: ['fed'] }, amqp: { queues: [{ name: 'feed', durable: false }] } },
      },
    });
    const { broker } = server;
    const target = channelName('sqs.fed');
    await broker.send(
      Array.from({ length: 1000 }, () => ({ channel: target, body: Buffer.from('m') })),
      { form: 'send' },
    );
    const channel = await openChannel(server);
    channel.sendToQueue('feed', Buffer.alloc(200_000, 'm'));
    await channel.waitForConfirms();
    await broker.change([{ do: 'create-queue', channel: BALLAST, settings: { durable: false } }]);
    const freeBytes = LIMIT_BYTES - ((await report(server)).parts[0]?.usedBytes ?? 0);
    await broker.send([{ channel: BALLAST, body: Buffer.alloc(freeBytes - MIB / 4) }], { form: 'send' });

    const route = { name: 'r', from: 'amqp.default.feed', to: 'sqs.fed' };
    await callHttp(server.address('api').port, 'POST', '/api/v1/resources/route', route);
    await expect.poll(() => broker.queueStats(target)?.ready).toBe(1001);
  });
});

it('does not count dead letters that stay on disk as the memory of a transient queue', async () => {
  const server = await start({});
  const channel = await openChannel(server);
  await channel.assertQueue('dead', { durable: false });
  await channel.assertQueue('dying', { messageTtl: 1, deadLetterExchange: '', deadLetterRoutingKey: 'dead' });
  const heldMib = async () => {
    const { holders } = await report(server);
    return Math.floor((holders.find(({ name }) => name === 'amqp.default.dead')?.bytes ?? 0) / MIB);
  };
  channel.sendToQueue('dying', Buffer.alloc(2 * MIB), { persistent: true });
  channel.sendToQueue('dead', Buffer.alloc(MIB));
  await expect.poll(() => channel.checkQueue('dead')).toMatchObject({ messageCount: 2 });
  expect(await heldMib()).toBe(1);
  await channel.purgeQueue('dead');
  expect(await heldMib()).toBe(0);
});

it('starts during a memory alarm with all that its configuration declares', async () => {
  const folder = temporaryFolder();
  const first = await startServer({ connectors: ['native'], alone: true, folder: folder.path });
  const backlog = channelName('backlog');
  const messages = Array.from({ length: 1000 }, () => ({ channel: backlog, body: Buffer.from('m') }));
  for (let i = 0; i < 4; i++) await first.broker.send(messages, { form: 'send', createMissing: true });
  await first.stop();

  onTestFinished(() => folder.remove());
  const server = await start({
    folder: folder.path,
    config: {
      store: { memoryMaxBytes: 100_000 },
      aliases: [{ alias: 'other', channel: 'backlog' }],
      connectors: { aws: { queues: ['new'] }, amqp: { queues: [{ name: 'transient', durable: false }] } },
      routes: [{ name: 'r', from: 'amqp.default.amq.fanout', to: 'sqs.new' }],
    },
  });
  expect(server.broker.resourceAlarms()).toEqual(['memory']);
  expect(await (await openChannel(server)).checkQueue('transient')).toMatchObject({ messageCount: 0 });
  await expect(
    server.broker.change([{ do: 'create-queue', channel: channelName('later'), settings: {} }]),
  ).rejects.toThrow('memory is nearly full');
});

describe('a persistent MQTT session that holds too much of the memory', () => {
  /** The session has 1,000 messages and no client, and the memory is nearly full. */
  async function withAbsentSubscriber(maxQueuedMessages?: number) {
    const server = await start({
      connectors: ['amqp', 'mqtt'],
      config: {
        store: { engine: 'memory', memoryMaxBytes: LIMIT_BYTES },
        connectors: { mqtt: { maxQueuedMessages, exchange: 'amq.topic' } },
      },
    });
    const url = `mqtt://127.0.0.1:${server.address('mqtt').port}`;
    const options = { protocolVersion: 5, reconnectPeriod: 0 } as const;
    const subscriber = (clientId: string) => {
      const properties = { sessionExpiryInterval: 3600 };
      const client = connectMqtt(url, { ...options, clientId, clean: false, properties });
      const received: string[] = [];
      onTestFinished(() => client.endAsync(true));
      return { client: client.on('message', (_, body) => received.push(body.toString())), received };
    };
    const publisher = subscriber('publisher').client;
    const publish = (topic: string, body: string) => publisher.publishAsync(topic, body, { qos: 1 });
    const absent = subscriber('absent').client;
    await absent.subscribeAsync('busy', { qos: 1 });
    await absent.endAsync();
    for (let i = 0; i < 20; i++) await Promise.all(Array.from({ length: 50 }, () => publish('busy', 'old')));
    const present = subscriber('present');
    await present.client.subscribeAsync(['busy', 'quiet'], { qos: 1 });

    const ballast = channelName('ballast');
    await server.broker.change([{ do: 'create-queue', channel: ballast, settings: { durable: false } }]);
    const freeBytes = LIMIT_BYTES - ((await report(server)).parts[0]?.usedBytes ?? 0);
    await server.broker.send([{ channel: ballast, body: Buffer.alloc(freeBytes - MIB / 4) }], {
      form: 'send',
    });
    return { server, subscriber, publish, present };
  }

  it('stops only the publishes that it would queue, until its client is back', async () => {
    const { server, subscriber, publish, present } = await withAbsentSubscriber();
    await expect(publish('busy', 'refused')).rejects.toThrow('Publish error');
    await publish('quiet', 'other');
    expect((await report(server)).actions[0]).toMatchObject({
      action: 'refused',
      name: 'mqtt.~session.absent',
    });
    expect(server.broker.resourceAlarms()).toEqual([]);

    const back = subscriber('absent');
    await expect.poll(() => back.received.length).toBe(1000);
    await expect.poll(() => server.broker.queueStats(channelName('mqtt.~session.absent'))?.inFlight).toBe(0);
    await publish('busy', 'new');
    await expect.poll(() => back.received.slice(1000)).toEqual(['new']);
    await expect.poll(() => present.received).toEqual(['other', 'new']);
  });

  it('stops nobody once its own limit is reached', async () => {
    const { publish, present } = await withAbsentSubscriber(1000);
    await publish('busy', 'new');
    await expect.poll(() => present.received).toEqual(['new']);
  });

  it("makes the bridged exchange's messages wait for it", async () => {
    const { server, subscriber, present } = await withAbsentSubscriber();
    const channel = await openChannel(server);
    channel.publish('amq.topic', 'busy', Buffer.from('bridged'), { persistent: true });
    await channel.waitForConfirms();
    await expect.poll(async () => (await report(server)).actions[0]?.name).toBe('mqtt.~session.absent');
    const back = subscriber('absent');
    await expect.poll(() => back.received.slice(1000), { timeout: 15_000 }).toEqual(['bridged']);
    await expect.poll(() => present.received).toEqual(['bridged']);
  });
});
