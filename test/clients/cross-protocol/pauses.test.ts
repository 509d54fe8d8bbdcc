// An operator pauses every kind of queue under a real client, and takes messages from their consumers.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { metricsOf, startServer, useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import { mqttShared } from '../../support/uniform-clients/mqtt.ts';
import { eventsStore } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { take } from './problems/scene.ts';

const server = useServer({
  config: { connectors: { stomp: { enable: true }, kafka: { groupInitialRebalanceDelayMs: 0 } } },
});
const api = () => new AdminApi(server());
const QUEUED = [...PROTOCOLS.filter(({ guarantees }) => guarantees.isLog !== true), mqttShared];
const POLL = { timeout: 60_000, interval: 20 };
const bodiesOf = (deliveries: readonly { body: Buffer }[]) => deliveries.map(({ body }) => String(body));
const messages = (...bodies: string[]) => bodies.map((body) => ({ body, id: body, key: body }));
let names = 0;

async function open<C extends Client>(protocol: Protocol<C>, options = {}) {
  const client = await protocol.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => client.cut());
  const name = `paused-${++names}${/fifo/i.test(protocol.name) ? '.fifo' : ''}`;
  await client.create(name, { leaseMs: 120_000, ...options });
  const channel = protocol.channelOf(name);
  return { client, name, ...(await operatorOf(channel)) };
}

async function operatorOf(channel: string) {
  const { resources } = await api().call<Json<'ChannelDescription'>>(
    'GET',
    `channels/${encodeURIComponent(channel)}`,
  );
  const { kind, id } = resources.find(({ role }) => role === 'queue') ?? resources[0]!;
  const queue = `queues/${encodeURIComponent(channel)}`;
  return { channel, queue, ...actionsOf(kind, id), counts: () => api().call('GET', queue) };
}

function actionsOf(kind: string, id: string) {
  const path = `resources/${kind}/${encodeURIComponent(id)}`;
  return {
    path,
    pause: (dryRun = false) => api().call<Json<'PauseReport'>>('POST', `${path}/pause`, { dryRun }),
    resume: () => api().call<Json<'PauseReport'>>('POST', `${path}/resume`, {}),
    detail: () => api().call<Json<'ResourceDetail'>>('GET', path),
  };
}

describe.each(QUEUED)('$name', (protocol) => {
  it('delivers nothing during a pause, and everything after it', async () => {
    const { client, name, pause, resume, counts, detail } = await open(protocol);
    const consumer = await client.consume(name);
    await client.send(name, messages('a'));
    const held = await take(consumer, 1);
    expect(await pause(true)).toMatchObject({ dryRun: true, isChange: true });
    expect((await detail()).stats.pausedAt).toBeUndefined();
    expect((await pause()).details).toContain('1 message in flight can still be acknowledged or returned.');
    await client.send(name, messages('b', 'c'));
    await consumer.ack(held);
    await expect.poll(counts, POLL).toMatchObject({ ready: 2, inFlight: 0 });
    expect(await consumer.take(2, 0)).toEqual([]);
    expect(await counts()).toMatchObject({ ready: 2, inFlight: 0, delivered: 1 });
    expect(await detail()).toMatchObject({
      stats: { pausedAt: expect.any(Number) },
      problems: [{ code: 'paused' }],
    });
    expect(await pause()).toMatchObject({ isChange: false });

    expect((await resume()).details).toEqual(['2 messages are free to be delivered.']);
    expect(bodiesOf(await take(consumer, 2)).sort()).toEqual(['b', 'c']);
    expect((await detail()).problems).toEqual([]);
  });

  it('lets an operator discard and move messages in flight, and the consumer go on', async () => {
    const { client, name, queue, counts } = await open(protocol);
    const parked = await open(sqs);
    const consumer = await client.consume(name);
    await client.send(name, messages('discarded', 'moved'));
    const held = await take(consumer, 2);
    const select = (text: string) => ({ filter: { text }, state: 'in-flight' });
    const { messages: listed } = await api().call<Json<'BrowsePage'>>(
      'GET',
      `${queue}/browse?state=in-flight`,
    );
    const refs = listed.map(({ ref }) => ref);
    expect(await api().call('POST', `${queue}/delete-messages`, { refs })).toMatchObject({ done: 0 });
    expect(await api().call('POST', `${queue}/delete-messages`, select('discarded'))).toMatchObject({
      done: 1,
    });
    expect(
      await api().call('POST', `${queue}/redrive`, { ...select('moved'), to: parked.channel }),
    ).toMatchObject({ done: 1 });
    expect(await counts()).toMatchObject({ ready: 0, inFlight: 0, delayed: 0 });
    expect(bodiesOf(await take(await parked.client.consume(parked.name), 1))).toEqual([
      expect.stringContaining('moved'),
    ]);

    // Some protocols tell the consumer that its lease has ended.
    await consumer.release(held).catch(() => undefined);
    await client.send(name, messages('next'));
    expect(bodiesOf(await take(consumer, 1))).toEqual(['next']);
    expect(await counts()).toMatchObject({ ready: 0, inFlight: 1 });
  });
});

it('redelivers the messages of an ordering key whose acknowledgements waited for a discarded one', async () => {
  const { client, name, queue, counts } = await open(pubSub, { isOrdered: true });
  await client.send(
    name,
    ['first', 'second'].map((body) => ({ body, key: 'k' })),
  );
  const consumer = await client.consume(name, { prefetch: 0 });
  const [, second] = await take(consumer, 2);
  await consumer.ack([second!]);
  await api().call('POST', `${queue}/delete-messages`, { filter: { text: 'first' }, state: 'in-flight' });
  await consumer.release([second!]);
  await expect.poll(counts, POLL).toMatchObject({ ready: 1, inFlight: 0 });
});

it('answers a receive that waits in a locked session when the pause ends', async () => {
  const { client } = await open(serviceBus);
  const name = 'paused-sessions';
  await api().create('servicebus-queue', { name, requiresSession: true });
  const { pause, resume, counts } = await operatorOf(serviceBus.channelOf(name));
  await pause();
  await client.send(name, [{ body: 'a', key: 's' }]);
  const consumer = await client.consume(name, { prefetch: 0, session: 's' });
  const taking = consumer.take(1, 60_000);
  expect(await counts()).toMatchObject({ ready: 1, delivered: 0 });
  await resume();
  expect(bodiesOf(await taking)).toEqual(['a']);
});

it('stays paused when its settings change, and names the limits that still apply', async () => {
  const { client, name, path, pause, detail, queue, counts } = await open(sqs);
  const other = await open(sqs);
  expect((await pause()).details).toContain('Its messages still expire after 4 days.');
  await client.send(name, messages('a'));
  await api().call('PATCH', path, { attributes: { VisibilityTimeout: 5 } });
  expect((await detail()).stats.pausedAt).toBeDefined();
  expect(await api().call('POST', `${queue}/move`, { to: other.channel })).toEqual({ moved: 1 });
  await client.remove(name);
  await api().create('sqs-queue', { name });
  expect((await detail()).stats.pausedAt).toBeUndefined();
  expect(await counts()).toMatchObject({ ready: 0 });
});

it('counts no waiting consumer as room in a full queue', async () => {
  const { client } = await open(amqp);
  await client.channel.assertQueue('paused-full', {
    arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' },
  });
  await client.consume('paused-full');
  const { pause, counts } = await operatorOf(amqp.channelOf('paused-full'));
  expect((await pause()).details).toContain('At its length limit, it refuses new messages.');
  await client.send('paused-full', messages('a'));
  await expect(client.send('paused-full', messages('b'))).rejects.toThrow();
  expect(await counts()).toMatchObject({ ready: 1 });
});

it('holds back the events of an Events Store channel, and keeps its retention', async () => {
  const client = await eventsStore.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => client.cut());
  await client.send('paused-log', messages('a'));
  const consumer = await client.consume('paused-log', { from: 0 });
  await take(consumer, 1);
  const { pause, resume, detail } = actionsOf('native-log', 'paused-log');
  const { definition } = await detail();
  await pause();
  await client.send('paused-log', messages('b'));
  expect(await detail()).toMatchObject({ definition, stats: { events: 2, pausedAt: expect.any(Number) } });
  expect(await consumer.take(1, 0)).toEqual([]);
  await resume();
  expect(bodiesOf(await take(consumer, 1))).toEqual(['b']);
});

it('has a series in the metric for a paused queue, stream, log and Kafka group', async () => {
  await api().create('amqp-queue', { name: 'gauged', arguments: { 'x-queue-type': 'stream' } });
  await api().create('native-log', { name: 'gauged-log' });
  await api().create('native-queue', { name: 'gauged-queue' });
  const wire = await KafkaWireClient.connect(server().address('kafka').port, 'worker');
  onTestFinished(() => wire.close());
  const joining = { groupId: 'gauged', memberId: 'm', memberEpoch: 0, subscribedTopicNames: ['none'] };
  await wire.call('ShareGroupHeartbeat', 1, joining);
  const all = [
    actionsOf('amqp-queue', '%2F/gauged'),
    actionsOf('native-log', 'gauged-log'),
    actionsOf('native-queue', 'gauged-queue'),
    actionsOf('kafka-group', 'gauged'),
  ];
  const series = async () => (await metricsOf(server())).match(/^polymq_queue_paused.*gauged.*/gm)?.sort();
  for (const { pause } of all) await pause();
  expect(await series()).toEqual([
    'polymq_queue_paused{group="gauged"} 1',
    'polymq_queue_paused{queue="amqp.default.gauged"} 1',
    'polymq_queue_paused{queue="gauged-log"} 1',
    'polymq_queue_paused{queue="gauged-queue"} 1',
  ]);
  for (const { resume } of all) await resume();
  expect(await series()).toBeUndefined();
});

it('is among the actions of the kinds that can be paused', async () => {
  const { out } = await runCli(server(), ['resources', 'kinds']);
  const pausable = out.match(/^\S+(?=.*pause, resume$)/gm);
  const kinds = ['sqs-queue', 'sns-subscription', 'amqp-queue', 'native-log', 'kafka-group', 'mqtt-session'];
  expect(pausable).toEqual(expect.arrayContaining(kinds));
  for (const kind of ['sns-topic', 'amqp-exchange', 'kafka-topic', 'route'])
    expect(pausable).not.toContain(kind);
});

it('says what to pause in place of a resource without deliveries', async () => {
  await api().create('sns-topic', { name: 'unpausable' });
  await api().create('sqs-queue', { name: 'unpausable' });
  const { id } = await api().create('sns-subscription', { topic: 'unpausable', queue: 'unpausable' });
  await api().create('kafka-topic', { name: 'unpausable' });
  await expect(actionsOf('sns-topic', 'unpausable').pause()).rejects.toThrow(
    'Pause its subscriptions or queues',
  );
  await expect(actionsOf('sns-subscription', id).pause()).rejects.toThrow(
    'Pause the queue to which it delivers',
  );
  await expect(actionsOf('kafka-topic', 'unpausable').pause()).rejects.toThrow('Pause its consumer groups');
});

it(
  'takes the partitions from a KafkaJS group, whose offsets can then be reset',
  { timeout: 120_000 },
  async () => {
    const kafka = new Kafka({
      brokers: [`127.0.0.1:${server().address('kafka').port}`],
      logLevel: logLevel.NOTHING,
    });
    await api().create('kafka-topic', { name: 'paused-topic', partitions: 1 });
    const got = { paused: [] as string[], other: [] as string[] };
    for (const [groupId, values] of Object.entries(got)) {
      const consumer = kafka.consumer({ groupId, heartbeatInterval: 100, maxWaitTimeInMs: 100 });
      onTestFinished(() => consumer.disconnect());
      await consumer.subscribe({ topic: 'paused-topic', fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
    }
    const send = (body: string) => api().call('POST', 'resources/kafka-topic/paused-topic/publish', { body });
    const { pause, resume, detail, path } = actionsOf('kafka-group', 'paused');
    const skip = () => api().call('POST', `${path}/reset-offsets`, { shift: 1 });
    await send('a');
    await expect.poll(detail, POLL).toMatchObject({ offsets: [{ committed: 1 }] });
    await expect(skip()).rejects.toThrow('polymq pause kafka-group paused');

    await pause();
    await expect.poll(detail, POLL).toMatchObject({ state: 'Stable', members: [{ assignment: [] }] });
    await send('poison');
    await send('b');
    await expect.poll(() => got, POLL).toEqual({ paused: ['a'], other: ['a', 'poison', 'b'] });
    expect(await detail()).toMatchObject({
      stats: { lag: 2, pausedAt: expect.any(Number) },
      problems: [{ code: 'paused' }],
    });
    await skip();
    await resume();
    await expect.poll(() => got.paused, POLL).toEqual(['a', 'b']);
  },
);

it('assigns the members of a paused share group nothing', async () => {
  await api().create('kafka-topic', { name: 'paused-shares', partitions: 1 });
  const wire = await KafkaWireClient.connect(server().address('kafka').port, 'worker');
  onTestFinished(() => wire.close());
  let memberEpoch = 0;
  const assignedTopics = async () => {
    const request = {
      groupId: 'shares',
      memberId: 'm',
      memberEpoch,
      subscribedTopicNames: ['paused-shares'],
    };
    const answer = await wire.call('ShareGroupHeartbeat', 1, request);
    ({ memberEpoch } = answer);
    return answer.assignment!.topicPartitions.length;
  };
  const { pause, resume } = actionsOf('kafka-group', 'shares');
  expect(await assignedTopics()).toBe(1);
  await pause();
  expect(await assignedTopics()).toBe(0);
  await resume();
  expect(await assignedTopics()).toBe(1);
});

it('holds back the pushes of Pub/Sub and of SNS', async () => {
  const got: string[] = [];
  const endpoint = createServer((request, response) => {
    void text(request).then(async (body) => {
      if (body.includes('SubscribeURL'))
        await fetch((JSON.parse(body) as { SubscribeURL: string }).SubscribeURL);
      got.push(body.includes('SubscribeURL') ? 'confirmed' : request.url!);
      response.end();
    });
  }).listen(0, '127.0.0.1');
  onTestFinished(() => {
    endpoint.close().closeAllConnections();
  });
  await once(endpoint, 'listening');
  const url = `http://127.0.0.1:${(endpoint.address() as AddressInfo).port}`;
  const topic = await api().create('pubsub-topic', { name: 'projects/p/topics/pushed' });
  const pushed = await api().create('pubsub-subscription', {
    name: 'projects/p/subscriptions/pushed',
    topic: 'projects/p/topics/pushed',
    pushConfig: { pushEndpoint: `${url}/pubsub` },
  });
  await api().create('sns-topic', { name: 'pushed' });
  const posted = await api().create('sns-subscription', { topic: 'pushed', url: `${url}/sns` });
  await expect.poll(() => got, POLL).toEqual(['confirmed']);
  const both = [actionsOf('pubsub-subscription', pushed.id), actionsOf('sns-subscription', posted.id)];
  for (const { pause } of both) await pause();
  for (const { path } of [actionsOf('pubsub-topic', topic.id), actionsOf('sns-topic', 'pushed')])
    await api().call('POST', `${path}/publish`, { body: 'x' });
  for (const { detail, resume } of both) {
    expect((await detail()).problems).toMatchObject([{ code: 'paused' }]);
    expect((await resume()).details).toEqual(['1 message is free to be delivered.']);
  }
  await expect.poll(() => got.toSorted(), POLL).toEqual(['/pubsub', '/sns', 'confirmed']);
});

it('is still paused after a restart', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const paused = [
    ['sqs-queue', 'jobs'],
    ['amqp-queue', '%2F/jobs'],
    ['amqp-queue', '%2F/stream'],
    ['native-log', 'jobs'],
  ] as const;
  const first = await startServer({ folder: folder.path });
  try {
    const admin = new AdminApi(first);
    for (const kind of ['sqs-queue', 'amqp-queue', 'native-log']) await admin.create(kind, { name: 'jobs' });
    await admin.create('amqp-queue', { name: 'stream', arguments: { 'x-queue-type': 'stream' } });
    for (const [kind, id] of paused)
      await admin.call('POST', `resources/${kind}/${encodeURIComponent(id)}/pause`);
    await admin.send('sqs.jobs');
  } finally {
    await first.stop();
  }
  const second = await startServer({ folder: folder.path });
  onTestFinished(() => second.stop());
  const admin = new AdminApi(second);
  expect(await admin.call('POST', 'queues/sqs.jobs/receive', {})).toEqual({ messages: [] });
  const { problems } = await admin.call<Json<'ProblemList'>>('GET', 'problems');
  expect(problems.map(({ code, resource }) => [code, resource.kind, resource.id]).sort()).toEqual(
    paused.map((one) => ['paused', ...one]).sort(),
  );
  await admin.call('POST', 'resources/sqs-queue/jobs/resume');
  expect(await admin.call('POST', 'queues/sqs.jobs/receive', {})).toMatchObject({
    messages: [{ body: 'hello' }],
  });
});
