import { startBroker, useBroker } from '../../connector-rules/support/brokers.ts';
import { connect } from 'amqplib';
import { Kafka, logLevel, Partitioners, type KafkaMessage } from 'kafkajs';
import { connectAsync, type IPublishPacket } from 'mqtt';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

interface Shown {
  readonly body: string;
  readonly attributes: Readonly<Record<string, string>>;
}

const shared = useBroker({
  TEST_API_ENABLE: 'true',
  TRACE_ENABLE: 'true',
  CONNECTORS_AMQP_MANAGEMENT_ENABLE: 'true',
  CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
  CONNECTORS_KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '0',
});
let broker: RunningBroker;

beforeEach(async () => {
  broker = shared();
  await broker.testApi!.reset({});
});

const KINDS = {
  'sqs.': 'sqs-queue',
  'sns.': 'sns-topic',
  'gcp.': 'pubsub-topic',
  'kafka.': 'kafka-topic',
  'servicebus.': 'servicebus-queue',
  'eventbridge.': 'eventbridge-bus',
  'amqp.default.': 'amqp-queue',
  '': 'native-queue',
};

const api = (): AdminApi => new AdminApi(broker);
const hostOf = (listener: string): string => new URL(urlOf(broker, listener)).host;
const poll = <T>(read: () => T) => expect.poll(read, { interval: 5 });
const queuePath = (channel: string): string => `queues/${encodeURIComponent(channel)}`;
const publish = (channel: string, body: string, more: object = {}) =>
  api().call('POST', `${queuePath(channel)}/publish`, { body, ...more });
const shown = async (channel: string) =>
  (await api().call<{ messages: Shown[] }>('GET', `${queuePath(channel)}/browse`)).messages;
const bodies = async (channel: string) => (await shown(channel)).map(({ body }) => body);
const metrics = async () => (await fetch(`${urlOf(broker, 'api')}/metrics`)).text();
const numbered = (count: number) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`a${i}`, 'x']));

async function create(...channels: readonly string[]): Promise<void> {
  for (const channel of channels) {
    const [prefix, kind] = Object.entries(KINDS).find(([one]) => channel.startsWith(one))!;
    if (channel.startsWith('mqtt.')) continue;
    await api().create(kind, {
      name: channel.slice(prefix.length),
      ...(prefix === 'kafka.' && { partitions: 3 }),
    });
  }
}

/** Creates the resources, with the routes r0, r1 and so on from each to the next. */
async function chain(channels: readonly string[], options: object = {}): Promise<void> {
  await create(...channels);
  for (const [i, to] of channels.slice(1).entries())
    await api().create('route', { name: `r${i}`, from: channels[i], to, ...options });
}

async function amqp() {
  const connection = await connect(`amqp://${hostOf('amqp')}`);
  onTestFinished(() => connection.close());
  return connection.createConfirmChannel();
}

describe('nothing vanishes on a route', () => {
  it('from an SNS message with 11 attributes', async () => {
    await chain(['sns.in', 'out']);
    await publish('sns.in', 'x', { attributes: numbered(11) });
    await poll(() => shown('out')).toMatchObject([{ attributes: numbered(11) }]);
  });

  it('to a raw subscription, which sees the hops only where they fit', async () => {
    await chain(['in', 'sns.out']);
    await create('sqs.q');
    await api().create('sns-subscription', {
      topic: 'out',
      queue: 'q',
      attributes: { RawMessageDelivery: 'true' },
    });
    for (const count of [9, 10]) await publish('in', 'x', { attributes: numbered(count) });
    await poll(async () => (await shown('sqs.q')).map(({ attributes }) => attributes)).toEqual([
      { ...numbered(9), 'polymq-hops': '1' },
      numbered(10),
    ]);
  });

  it('from an exchange whose binding keys are weights', async () => {
    await api().create('amqp-exchange', { name: 'x', type: 'x-consistent-hash' });
    await create('out');
    await api().create('route', { from: 'amqp.default.x', to: 'out' });
    (await amqp()).publish('x', 'k', Buffer.from('x'));
    await poll(() => bodies('out')).toEqual(['x']);
  });

  it('under a policy for all queues', async () => {
    const answer = await fetch(`${urlOf(broker, 'amqp-management')}/api/policies/%2F/all`, {
      method: 'PUT',
      headers: { authorization: `Basic ${btoa('guest:guest')}` },
      body: JSON.stringify({ pattern: '.*', definition: { 'max-length': 1, expires: 1000 } }),
    });
    expect(answer.ok).toBe(true);
    await api().create('amqp-exchange', { name: 'x', type: 'fanout' });
    await api().create('route', { from: 'amqp.default.x', to: 'out' });
    const channel = await amqp();
    for (const body of ['1', '2']) channel.publish('x', '', Buffer.from(body));
    await channel.waitForConfirms();
    await api().call('POST', 'test/clock', { advanceMs: 2_000 });
    await create('out');
    await poll(() => bodies('out')).toEqual(['1', '2']);
  });

  it("after the longest retention of the source's protocol", async () => {
    const sources = ['sns.top', 'gcp.top', 'eventbridge.top', 'servicebus.top'];
    await create(...sources.slice(0, -1));
    await api().create('servicebus-topic', { name: 'top', defaultMessageTimeToLive: 'PT1M' });
    for (const from of sources) {
      await api().create('route', { from, to: 'out' });
      await publish(from, '{}');
    }
    await api().call('POST', 'test/clock', { advanceMs: 15 * 86_400_000 });
    await create('out');
    await poll(() => bodies('out')).toHaveLength(sources.length);
  });

  it('in a loop through a rule, which hides the attributes', async () => {
    await chain(['sqs.q', 'eventbridge.b']);
    const targets = [{ id: 'a', queue: 'q' }];
    await api().create('eventbridge-rule', { bus: 'b', name: 'r', pattern: { source: ['polymq'] }, targets });
    await publish('sqs.q', '{}');
    await poll(() => shown('routes.r0.dead-letters')).toMatchObject([
      { attributes: { 'polymq-hops': '17' } },
    ]);
  });

  it.each([
    ['sns.t', 'sns-topic'],
    ['gcp.topic', 'pubsub-topic'],
    ['servicebus.t', 'servicebus-topic'],
    ['eventbridge.t', 'eventbridge-bus'],
    ['amqp.default.t', 'amqp-exchange'],
    ['mqtt.t', undefined],
  ])('when its own queue is full of copies from %s', async (from, kind) => {
    const id = kind && (await api().create(kind, { name: from.split('.').at(-1) })).id;
    await api().create('route', { name: 'r', from, to: 'out' });
    const channel = broker.broker
      .queues('')
      .find((name) => broker.broker.queueStats(name)?.settings.maxLength === 10_000_000)!;
    await broker.broker.change([{ do: 'update-queue', channel, settings: { maxLength: 1 } }]);
    const path = kind ? pathOf(kind, id!) : queuePath(from);
    const answers = [];
    for (const body of ['{"n":1}', '{"n":2}'])
      answers.push(...(await Promise.allSettled([api().call('POST', `${path}/publish`, { body })])));
    expect(answers[0]).toMatchObject({ status: 'fulfilled' });
    await create('out');
    // Pub/Sub's subscriptions never refuse a message.
    await poll(() => bodies('out')).toHaveLength(answers[1]?.status === 'fulfilled' ? 2 : 1);
  });

  it('whose sender has a name that looks like its bookkeeping', async () => {
    await chain(['in', 'out']);
    const clientId = 'a\0note\0{"hops":99}';
    await broker.broker.send([{ channel: channelName('in'), body: Buffer.from('x'), clientId }], {
      form: 'send',
    });
    await poll(() => bodies('out')).toEqual(['x']);
  });

  it('when its declaration is edited', async () => {
    const folder = temporaryFolder();
    const start = async (...routes: readonly object[]): Promise<void> => {
      broker = await startBroker({
        STORE_ENGINE: 'disk',
        STORE_PATH: folder.path,
        ROUTES: JSON.stringify(routes),
      });
    };
    onTestFinished(async () => {
      if (broker !== shared()) await broker.stop();
      folder.remove();
    });
    await start();
    await create('sns.old', 'sns.new', 'in', 'sqs.b', 'sqs.c', 'kafka.t', 'first');
    await broker.stop();
    await start(
      { from: 'mqtt.s/+/t', to: 'wide' },
      { name: 'moved', from: 'sns.old', to: 'both' },
      { from: 'in', to: 'sqs.b' },
      { from: 'kafka.t', to: 'first' },
    );
    await poll(() => broker.broker.registry.count('polymq.route-tap')).toBe(2);
    await publish('in', '');
    await publish('kafka.t', 'delivered');
    await poll(() => bodies('routes.in-to-sqs.b.dead-letters')).toEqual(['']);
    await poll(() => bodies('first')).toEqual(['delivered']);
    await api().call('PATCH', pathOf('route', 'kafka.t-to-first'), { paused: true });
    for (const channel of ['mqtt.s/1/t', 'sns.old', 'kafka.t']) await publish(channel, 'before');
    await broker.stop();

    await start(
      { from: 'mqtt.s/#', to: 'wide' },
      { name: 'moved', from: 'sns.new', to: 'both' },
      { from: 'in', to: 'sqs.c' },
      { from: 'kafka.t', to: 'second', paused: false },
    );
    await publish('sns.old', 'too late');
    for (const channel of ['mqtt.s/1/t', 'sns.new']) await publish(channel, 'after');
    await create('wide', 'both', 'second');
    for (const target of ['wide', 'both']) await poll(() => bodies(target)).toEqual(['before', 'after']);
    await poll(() => bodies('second')).toEqual(['before']);
    expect(await bodies('routes.in-to-sqs.c.dead-letters')).toEqual(['']);
    expect(await api().names('kind=route')).toHaveLength(4);
  });
});

describe('a routed message keeps', () => {
  const PROPERTIES = {
    contentType: 'application/json',
    contentEncoding: 'gzip',
    correlationId: 'c',
    replyTo: 'r',
    type: 'Created',
    messageId: 'id',
    priority: 3,
  };

  it('its properties through every protocol, in fields where there are any', async () => {
    const between = ['servicebus.a', 'mqtt.b', 'kafka.c', 'sns.d', 'gcp.eee', 'sqs.f', 'g'];
    await chain(['amqp.default.in', ...between, 'amqp.default.out']);
    const client = await connectAsync(`mqtt://${hostOf('mqtt')}`, { protocolVersion: 5 });
    onTestFinished(() => client.endAsync());
    const packet = new Promise<IPublishPacket>((resolve) =>
      client.on('message', (_topic, _body, one) => resolve(one)),
    );
    await client.subscribeAsync('b');
    const channel = await amqp();
    channel.sendToQueue('in', Buffer.from('x'), PROPERTIES);
    await poll(() => bodies('amqp.default.out')).toEqual(['x']);
    expect(await channel.get('out')).toMatchObject({ properties: PROPERTIES });
    expect((await packet).properties).toMatchObject({
      contentType: 'application/json',
      responseTopic: 'r',
      correlationData: Buffer.from('c'),
      userProperties: { 'polymq-content-encoding': 'gzip' },
    });
  });

  it.each([
    ['too many attributes', 'x', numbered(10)],
    ['too many bytes', 'x'.repeat(1024), {}],
  ])('its life, and names the properties that would give it %s', async (_, body, headers) => {
    await chain(['amqp.default.in', 'sqs.out']);
    await api().call('PATCH', pathOf('sqs-queue', 'out'), { attributes: { MaximumMessageSize: '1024' } });
    (await amqp()).sendToQueue('in', Buffer.from(body), { headers, correlationId: 'c' });
    await poll(() => bodies('sqs.out')).toEqual([body]);
    expect(JSON.stringify(await api().call('GET', 'trace?channel=amqp.default.in'))).toContain(
      'no room for: correlation-id',
    );
    expect(await metrics()).toContain('polymq_route_omitted_total{route="r0",field="correlation-id"} 1');
  });

  it.each(['sqs.q', 'sns.t', 'gcp.topic', 'mqtt.t'])('all that %s refuses, with encode', async (between) => {
    await chain(['amqp.default.in', between, 'amqp.default.out'], { encode: true });
    const headers = { ...numbered(9), 'ce:long': 'é'.repeat(1000) };
    const properties = { ...PROPERTIES, type: 'two\nlines', headers };
    const content = Buffer.of(0x1f, 0x8b, 0);
    const channel = await amqp();
    channel.sendToQueue('in', content, properties);
    await poll(() => bodies('amqp.default.out')).toHaveLength(1);
    expect(await channel.get('out')).toMatchObject({ content, properties });
  });

  it('the keys, tombstones, headers, times and partitions of records, through SQS and AMQP', async () => {
    await chain(['kafka.in', 'sqs.a', 'amqp.default.b', 'kafka.out'], { encode: true });
    const kafka = new Kafka({ brokers: [hostOf('kafka')], logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    const consumer = kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 50 });
    onTestFinished(async () => {
      await Promise.all([producer.disconnect(), consumer.disconnect()]);
    });
    const messages = [[0, 0, 0, 7], [0, 200], [], null].map((key, i) => ({
      key: key && Buffer.from(key),
      value: i === 1 ? null : Buffer.of(255, i),
      headers: { 'a:b': Buffer.of(254) },
      timestamp: String(1_700_000_000_001 + i),
      partition: 2,
    }));
    await Promise.all([producer.connect(), consumer.connect()]);
    await producer.send({ topic: 'in', messages });
    const got: (KafkaMessage & { partition: number })[] = [];
    await consumer.subscribe({ topic: 'out', fromBeginning: true });
    await consumer.run({
      eachMessage: async ({ message, partition }) => void got.push({ ...message, partition }),
    });
    await poll(() => got.toSorted((a, b) => Number(a.timestamp) - Number(b.timestamp))).toMatchObject(
      messages,
    );
  });

  it('the types of its attributes with keepTypes', async () => {
    await chain(['amqp.default.in', 'sqs.a', 'servicebus.b', 'amqp.default.out'], { keepTypes: true });
    const headers = { integer: 7, number: 1.5, flag: true, bytes: Buffer.of(255), text: '7' };
    const channel = await amqp();
    channel.sendToQueue('in', Buffer.from('x'), { headers });
    await poll(() => bodies('amqp.default.out')).toEqual(['x']);
    expect(await channel.get('out')).toMatchObject({ properties: { headers } });
  });

  it('everything as a dead letter that is routed again', async () => {
    await chain(['amqp.default.in', 'sqs.text']);
    await create('amqp.default.out');
    await api().create('route', { from: 'routes.r0.dead-letters', to: 'amqp.default.out' });
    const properties = {
      ...PROPERTIES,
      appId: 'app',
      timestamp: 1_700_000_000,
      headers: { table: { n: 1 } },
    };
    const channel = await amqp();
    channel.sendToQueue('in', Buffer.of(255), properties);
    await poll(() => bodies('amqp.default.out')).toHaveLength(1);
    expect(await channel.get('out')).toMatchObject({ content: Buffer.of(255), properties });
  });

  it('the id by which Service Bus detects duplicates', async () => {
    await create('servicebus.in');
    await api().create('servicebus-queue', { name: 'out', requiresDuplicateDetection: true });
    await api().create('route', { from: 'servicebus.in', to: 'servicebus.out' });
    for (const messageId of ['a', 'a', 'b'])
      await publish('servicebus.in', 'x', { properties: { messageId } });
    await poll(() => shown('servicebus.out')).toMatchObject([{ messageId: 'a' }, { messageId: 'b' }]);
  });
});

it.each(['sqs.q', 'servicebus.q', 'gcp.sub.sub'])('an alias shows AMQP headers to %s', async (real) => {
  await create('sqs.q', 'servicebus.q', 'gcp.top');
  await api().create('pubsub-subscription', { name: 'sub', topic: 'top' });
  await api().call('POST', 'aliases', { alias: 'amqp.default.q', channel: real });
  const channel = await amqp();
  await channel.assertQueue('q');
  channel.sendToQueue('q', Buffer.from('x'), { headers: { colour: 'red', n: 1 } });
  await poll(() => shown(real)).toMatchObject([
    { attributes: { colour: 'red', n: '1', 'amqp.routing-key': 'q' } },
  ]);
});

describe('a route', () => {
  it("starts with a log's first record, and can be paused", async () => {
    await create('kafka.t');
    await publish('kafka.t', 'old');
    await api().create('route', { name: 'r', from: 'kafka.t', to: 'out', start: 'first' });
    await poll(() => api().get('route', 'r')).toMatchObject({ waiting: "Its target 'out' does not exist." });
    const list = async () => (await runCli(broker, ['resources', 'list', '--api', urlOf(broker, 'api')])).out;
    expect(await list()).toContain("blocked: Its target 'out'");
    await api().call('PATCH', pathOf('route', 'r'), { paused: true });
    expect(await list()).toContain('paused');
    await create('out');
    await poll(() => api().get('route', 'r')).toMatchObject({
      stats: { backlog: 1 },
      problems: [{ message: expect.stringContaining('paused') }],
    });
    await api().call('PATCH', pathOf('route', 'r'), { paused: false });
    await poll(() => bodies('out')).toEqual(['old']);
  });

  it('refuses a start that its source cannot have', async () => {
    await create('sns.t');
    await expect(api().create('route', { from: 'sns.t', to: 'b', start: 'first' })).rejects.toThrow(
      'not a log',
    );
  });

  it('filters bodies by an event pattern', async () => {
    await chain(['in', 'out'], { filter: { body: { total: [{ numeric: ['>', 100] }] } } });
    for (const body of ['text', '{"total":1}', '{"total":101}']) await publish('in', body);
    await poll(() => bodies('out')).toEqual(['{"total":101}']);
    await expect(
      api().create('route', { from: 'a', to: 'b', filter: { body: { total: 1 } } }),
    ).rejects.toThrow(/^400 Invalid filter.body/);
  });

  it('does not take a dead letter that returns to its topic for an echo', async () => {
    for (const name of ['work', 'failed']) await api().create('amqp-exchange', { name, type: 'fanout' });
    await api().create('amqp-queue', { name: 'q', arguments: { 'x-dead-letter-exchange': 'failed' } });
    await api().create('amqp-binding', { source: 'work', destination: 'q' });
    await chain(['kafka.t', 'out']);
    await api().create('route', { from: 'kafka.t', to: 'amqp.default.work' });
    await api().create('route', { from: 'amqp.default.failed', to: 'kafka.t' });
    await publish('kafka.t', 'x');
    await poll(() => bodies('amqp.default.q')).toEqual(['x']);
    const channel = await amqp();
    await channel.get('q');
    channel.nackAll(false);
    await poll(() => bodies('out')).toEqual(['x', 'x']);
  });

  it('makes topics and routing keys from keys, and has no echo with its opposite', async () => {
    await api().create('amqp-exchange', { name: 'x', type: 'topic' });
    await chain(['mqtt.d/#', 'out']);
    await create('amqp.default.q');
    await api().create('amqp-binding', { source: 'x', destination: 'q', routingKey: 'd.#' });
    await api().create('route', { name: 'up', from: 'mqtt.d/#', to: 'amqp.default.x', key: '{key-dots}' });
    await api().create('route', { name: 'down', from: 'amqp.default.x', to: 'mqtt.{key-slashes}' });
    await publish('mqtt.d/v1.2', 'up');
    await poll(metrics).toContain('{route="down",outcome="filtered"} 1');
    const channel = await amqp();
    channel.publish('x', '#', Buffer.from('no topic'));
    channel.publish('x', 'd.2', Buffer.from('down'));
    await poll(metrics).toContain('{route="up",outcome="filtered"} 1');
    for (const queue of ['out', 'amqp.default.q']) await poll(() => bodies(queue)).toEqual(['up', 'down']);
    expect(await bodies('routes.down.dead-letters')).toEqual(['no topic']);
  });
});

it.each(['queue', 'log'])('a transfer from a %s is stored once, however often it is sent', async (kind) => {
  await api().create(`native-${kind}`, { name: 'in' });
  await create('out');
  await publish('in', 'x');
  const { broker: core } = broker;
  const channel = channelName('in');
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
  if (kind === 'log') core.subscribe({ channel, start: { from: 'first' }, durable: 'd' }).close();
  const acks = kind === 'log' ? [] : await core.receive({ channel, max: 1, waitMs: 0, dispatchMode });
  const positions = kind === 'log' ? [{ channel, durable: 'd', first: 1, last: 1 }] : [];
  const send = () =>
    core.send([{ channel: channelName('out'), body: Buffer.from('x') }], {
      ...(kind === 'log' ? { form: 'log-transfer', positions } : { form: 'queue-transfer', acks }),
      allOrNothing: true,
      mayDrop: [],
    });
  await Promise.all([send(), expect(send()).rejects.toMatchObject({ kind: 'lease-lost' })]);
  await expect(send()).rejects.toMatchObject({ kind: 'lease-lost' });
  expect(await bodies('out')).toEqual(['x']);
});
