// Legal messages that take many times their size once they are parsed or expanded, on a broker with a small heap.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { deflateSync } from 'node:zlib';
import { connect, type ConfirmChannel, type Options } from 'amqplib';
import { CompressionTypes, Kafka, logLevel } from 'kafkajs';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { prefixed, register } from '../../clients/kafka/schema-rig.ts';
import { EVERY_LISTENER, spawnBroker, type BrokerProcess } from '../../support/broker/process.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const MIB = 2 ** 20;
const POLL = { timeout: 100_000 };
const folder = temporaryFolder();
let broker: BrokerProcess;
let channel: ConfirmChannel;

beforeAll(async () => {
  broker = await spawnBroker({
    folder: folder.path,
    nodeFlags: ['--max-old-space-size=256'],
    environment: {
      ...EVERY_LISTENER,
      TEST_API_ENABLE: 'true',
      TRACE_ENABLE: 'true',
      TRACE_CONTENT: 'true',
      TRACE_MEMORY_MAX_BYTES: String(128 * MIB),
      CONNECTORS_PUB_SUB_PUSH_ALLOW: '127.0.0.1',
      CONNECTORS_PUB_SUB_PUSH_ALLOW_HTTP: 'true',
    },
  });
  const connection = await connect(`amqp://127.0.0.1:${broker.port('amqp')}`);
  connection.on('error', () => undefined);
  channel = await connection.createConfirmChannel();
});

afterAll(async () => {
  await broker.kill();
  folder.remove();
  expect(broker.errorOutput()).not.toContain('FATAL');
});

const emptyObjects = (bytes: number): string => `[${'{},'.repeat(bytes / 3)}{}]`;
const addressOf = (listener: string): string => `http://127.0.0.1:${broker.port(listener)}`;

async function call(method: string, url: string, body?: object): Promise<Record<string, unknown>> {
  const answer = await fetch(url, {
    method,
    ...(body && { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }),
  });
  if (!answer.ok) throw new Error(await answer.text());
  return (await answer.json()) as Record<string, unknown>;
}

const create = (kind: string, definition: object) =>
  call('POST', `${addressOf('api')}/api/v1/resources/${kind}`, definition);
const pubSub = (method: string, path: string, body: object) =>
  call(method, `${addressOf('gcp')}/v1/projects/p/${path}`, body);

/** The messages are stored first, so that the route gets them in one batch. */
async function route(
  name: string,
  bodies: readonly (string | Buffer)[],
  definition: object,
  options?: Options.Publish,
): Promise<void> {
  await channel.assertQueue(name);
  await channel.assertQueue(`${name}-out`);
  for (const body of bodies) channel.sendToQueue(name, Buffer.from(body), options);
  await channel.waitForConfirms();
  await create('route', {
    name,
    from: `amqp.default.${name}`,
    to: `amqp.default.${name}-out`,
    ...definition,
  });
}

async function expectOutcomes(name: string, counts: Record<string, number>): Promise<void> {
  const metrics = async () => (await fetch(`${addressOf('api')}/metrics`)).text();
  for (const [outcome, count] of Object.entries(counts))
    await expect.poll(metrics, POLL).toContain(`{route="${name}",outcome="${outcome}"} ${count}\n`);
}

it('a body filter reads 15 MiB of empty objects, and dead-letters what exceeds a limit', async () => {
  const bodies = [
    `{"items":${emptyObjects(15 * MIB)},"kind":"a"}`,
    `{"kind":${emptyObjects(3 * MIB)}}`,
    '{"a":'.repeat(MIB),
    '{"kind":"b"}',
  ];
  await route('filter', bodies, { filter: { body: { kind: ['a'] } } });
  await expectOutcomes('filter', { moved: 1, 'dead-lettered': 2, filtered: 1 });
});

it('a route dead-letters a record whose header inflates to 30 MiB of control characters', async () => {
  const kafka = new Kafka({ brokers: [`127.0.0.1:${broker.port('kafka')}`], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ createPartitioner: () => () => 0 });
  onTestFinished(() => producer.disconnect());
  await producer.connect();
  const messages = [{ value: 'large', headers: { h: Buffer.alloc(30 * MIB, 1) } }, { value: 'small' }];
  await producer.send({ topic: 'header', compression: CompressionTypes.GZIP, messages });
  await create('sqs-queue', { name: 'header' });
  await create('route', {
    name: 'header',
    from: 'kafka.header',
    to: 'sqs.header',
    start: 'first',
    encode: true,
  });
  await expectOutcomes('header', { moved: 1, 'dead-lettered': 1 });
  const letters = await call('GET', `${addressOf('api')}/api/v1/queues/routes.header.dead-letters`);
  expect(letters['bytes']).toBeGreaterThan(30 * MIB);
});

it('a wait finds a text behind millions of escapes', async () => {
  await channel.assertQueue('escapes');
  channel.sendToQueue('escapes', Buffer.from(`"${'\\"'.repeat(7.5 * MIB)}K\\u00f6ln"`));
  await channel.waitForConfirms();
  const query = { channel: 'amqp.default.escapes', text: 'Köln', timeoutMs: POLL.timeout };
  expect((await call('POST', `${addressOf('api')}/api/v1/test/wait`, query))['channel']).toBe(query.channel);
});

it('an event bus takes many dense events at once', async () => {
  await create('eventbridge-bus', { name: 'bus' });
  const body = `{"items":${emptyObjects(1_000_000)}}`;
  await Promise.all(
    Array.from({ length: 4 }, (_, i) =>
      route(`events${i}`, Array<string>(4).fill(body), { to: 'eventbridge.bus' }),
    ),
  );
  for (let i = 0; i < 4; i++) await expectOutcomes(`events${i}`, { moved: 4 });
});

it('decoding dead-letters endless records, and delivers expanded ones with their properties', async () => {
  const url = addressOf('schema-registry');
  const items = { type: 'record', name: 'Item', fields: [{ name: 'n'.repeat(400), type: 'null' }] };
  const avro = await register(url, 'avro', { type: 'array', items });
  const proto = await register(url, 'proto', 'syntax = "proto3"; message A { repeated A a = 1; }', {
    schemaType: 'PROTOBUF',
  });
  const endless = [
    prefixed(avro.id, Buffer.from('feffffff0f00', 'hex')),
    prefixed(proto.id, `\0${'\n\0'.repeat(MIB)}`),
  ];
  // 8,192 items, which are 3 MB of JSON.
  const expanding = Array<Buffer>(7).fill(prefixed(avro.id, Buffer.from('80800100', 'hex')));
  const kept = { appId: 'shop', expiration: '6000000', headers: { count: 3, urgent: true } };
  await route(
    'decode',
    [...endless, ...expanding],
    { decode: true },
    { ...kept, contentType: 'application/avro' },
  );
  await expectOutcomes('decode', { moved: 7, 'dead-lettered': 2 });
  expect(await channel.get('decode-out')).toMatchObject({
    fields: { routingKey: 'decode' },
    properties: { ...kept, contentType: 'application/json' },
  });
});

it('a Pub/Sub schema refuses JSON with too many values', async () => {
  const definition = JSON.stringify({ type: 'record', name: 'A', fields: [] });
  await pubSub('POST', 'schemas?schemaId=empty', { type: 'AVRO', definition });
  await pubSub('PUT', 'topics/checked', {
    schemaSettings: { schema: 'projects/p/schemas/empty', encoding: 'JSON' },
  });
  const messages = [{ data: Buffer.from(emptyObjects(7 * MIB)).toString('base64') }];
  await expect(pubSub('POST', 'topics/checked:publish', { messages })).rejects.toThrow(
    "limit for this broker's heap",
  );
});

it('Pub/Sub delivers compression bombs one at a time', async () => {
  const pushes = { open: 0, openMax: 0, ended: 0 };
  const server = createServer((request, response) => {
    pushes.openMax = Math.max(pushes.openMax, ++pushes.open);
    request.resume().on('end', () => {
      pushes.open--;
      pushes.ended++;
      response.end();
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const pushEndpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const subscription = {
    topic: 'projects/p/topics/bombs',
    ackDeadlineSeconds: 600,
    messageTransforms: [{ compression: { compressionAlgorithm: 'ZLIB', compressionMode: 'DECOMPRESS' } }],
  };
  await pubSub('PUT', 'topics/bombs', {});
  await pubSub('PUT', 'subscriptions/pulled', subscription);
  await pubSub('PUT', 'subscriptions/pushed', { ...subscription, pushConfig: { pushEndpoint } });
  const data = deflateSync(Buffer.alloc(9 * MIB)).toString('base64');
  const { messageIds } = await pubSub('POST', 'topics/bombs:publish', { messages: Array(3).fill({ data }) });
  for (const id of messageIds as string[]) {
    const { receivedMessages } = await pubSub('POST', 'subscriptions/pulled:pull', { maxMessages: 1000 });
    expect(
      (receivedMessages as { message: { messageId: string } }[]).map(({ message }) => message.messageId),
    ).toEqual([id]);
  }
  await expect.poll(() => pushes, POLL).toEqual({ open: 0, openMax: 1, ended: 3 });
});

it('the expanded messages of many Pub/Sub subscriptions are counted, and share one limit', async () => {
  const unanswered: ServerResponse[] = [];
  const server = createServer((request, response) => {
    request.resume().on('end', () => unanswered.push(response));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const pushConfig = { pushEndpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` };
  const subscription = {
    topic: 'projects/p/topics/wide',
    ackDeadlineSeconds: 600,
    messageTransforms: [{ compression: { compressionAlgorithm: 'ZLIB', compressionMode: 'DECOMPRESS' } }],
  };
  const countedMessages = async () => {
    const metrics = await (await fetch(`${addressOf('api')}/metrics`)).text();
    return Math.round(Number(/^polymq_memory_\w+\{part="requests"\} (\d+)$/m.exec(metrics)?.[1]) / (9 * MIB));
  };
  await pubSub('PUT', 'topics/wide', {});
  await pubSub('PUT', 'subscriptions/wide', subscription);
  for (let i = 0; i < 6; i++) await pubSub('PUT', `subscriptions/wide${i}`, { ...subscription, pushConfig });
  const data = deflateSync(Buffer.alloc(9 * MIB)).toString('base64');
  await pubSub('POST', 'topics/wide:publish', { messages: [{ data }] });
  await expect.poll(() => unanswered.length, POLL).toBeGreaterThanOrEqual(4);
  // Endpoints that do not answer hold back no pull.
  expect(
    (await pubSub('POST', 'subscriptions/wide:pull', { maxMessages: 1 }))['receivedMessages'],
  ).toHaveLength(1);
  expect([unanswered.length, await countedMessages()]).toEqual([4, 4]);
  for (const response of unanswered.splice(0)) response.end();
  await expect.poll(() => unanswered.length, POLL).toBe(2);
  for (const response of unanswered) response.end();
  await expect.poll(countedMessages, POLL).toBe(0);
});
