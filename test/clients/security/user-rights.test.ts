import { ServiceBusClient } from '@azure/service-bus';
import { connect } from 'amqplib';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import type { Rights } from '../../../src/ops/config/users.ts';
import { startServer, urlOf, useServer } from '../../support/broker/server.ts';

const ROOT = { name: 'root', password: 'root-secret' };
const SOON = { timeout: 30_000 };
/** In a policy file, `#` is only the filter's own name. */
const POLICY = [
  { ClientID: 'narrow', Channel: 'mqtt\\.(n|m)/#', Queues: true, Read: true },
  { ClientID: 'legacy', Channel: 'from', Queues: true, Read: true },
  { ClientID: 'legacy', Channel: 'to', Queues: true, Write: true },
];
const server = useServer({
  config: {
    authentication: { enable: true, users: [{ ...ROOT, admin: true }] },
    authorization: { enable: true, policyData: JSON.stringify(POLICY) },
    connectors: { amqp: { strictNames: false } },
  },
});

async function call(line: string, body?: object, { name, password } = ROOT) {
  const [method = '', path] = line.split(' ');
  const answer = await fetch(`${urlOf(server(), 'api')}/api/v1/${path}`, {
    method,
    headers: {
      authorization: `Bearer ${name}~${password}`,
      ...(body && { 'content-type': 'application/json' }),
    },
    body: body ? JSON.stringify(body) : null,
  });
  return { status: answer.status, text: await answer.text() };
}

async function ok(...request: Parameters<typeof call>): Promise<string> {
  const { status, text } = await call(...request);
  expect(status, text).toBeLessThan(300);
  return text;
}

async function add(name: string, rights: Rights) {
  return {
    ...(JSON.parse(await ok('POST users', { name, ...rights })) as Json<'UserWithSecret'>).secret!,
    name,
  };
}

async function device({ name: username, password } = ROOT) {
  const url = urlOf(server(), 'mqtt').replace('http', 'mqtt');
  const client = await connectAsync(url, { username, password, protocolVersion: 5, reconnectPeriod: 0 });
  onTestFinished(() => void client.end(true));
  return client;
}

async function audited(type: string, user: string): Promise<string[]> {
  const { entries } = JSON.parse(await ok(`GET audit?type=${type}`)) as Json<'AuditList'>;
  return entries
    .filter((one) => one.user === user)
    .map(({ detail }) => detail)
    .reverse();
}

describe("a right in a protocol's own spelling", { timeout: 60_000 }, () => {
  it.each([
    ['hash', 'h/#', ['h', 'h/a', 'h/a/b'], ['hx', 'x/h']],
    ['plus', 'p/+/t', ['p/a/t', 'p//t', 'p/a b/t'], ['p/t', 'p/a/b/t', 'p/a/t/u']],
    ['first', '+/+', ['a/b', '/b', '~a/b'], ['$a/b', `a/${'b'.repeat(2000)}/c`]],
    ['all', '#', ['a', 'a/b'], ['$a']],
  ])('%s: covers the topics of the MQTT filter %s', async (name, filter, covered, others) => {
    const user = await add(name, { read: [`mqtt.${filter}`], write: [`mqtt.${filter}`] });
    const client = await device(user);
    const got: string[] = [];
    await client.on('message', (topic) => got.push(topic)).subscribeAsync(filter, { qos: 1 });
    for (const topic of others)
      await expect(client.publishAsync(topic, '', { qos: 1 })).rejects.toThrow('Not authorized');
    for (const topic of covered) await client.publishAsync(topic, '', { qos: 1 });
    await expect.poll(() => got, SOON).toEqual(covered);
    for (const from of ['mqtt.~session.a%2Fb', 'mqtt.~session.a/b', ...(filter === '#' ? [] : ['mqtt.p/#'])])
      expect((await call('POST resources/route', { from, to: `mqtt.${covered[0]}` }, user)).status).toBe(403);
  });

  it("ignores case in Service Bus, and covers an entity's dead letters", async () => {
    for (const name of ['Big', 'Big2']) await ok('POST resources/servicebus-queue', { name });
    await ok('POST resources/servicebus-topic', { name: 'News' });
    await ok('POST resources/servicebus-subscription', { topic: 'News', name: 'All' });
    const { signingKey } = await add('azure', {
      read: ['servicebus.Big', 'servicebus.News/Subscriptions/All'],
      write: ['servicebus.Big*'],
    });
    const client = new ServiceBusClient(
      `Endpoint=sb://127.0.0.1:${server().address('service-bus').port};SharedAccessKeyName=azure;SharedAccessKey=${signingKey};UseDevelopmentEmulator=true`,
      { retryOptions: { maxRetries: 0 } },
    );
    onTestFinished(() => client.close());
    await client.createSender('Big').sendMessages({ body: 'x' });
    const receiver = client.createReceiver('Big');
    await receiver.deadLetterMessage((await receiver.receiveMessages(1))[0]!);
    const dead = { subQueueType: 'deadLetter' } as const;
    expect(await client.createReceiver('Big', dead).receiveMessages(1)).toHaveLength(1);
    expect(await client.createReceiver('News', 'All', dead).peekMessages(1)).toEqual([]);
    await expect(client.createReceiver('Big2', dead).peekMessages(1)).rejects.toThrow('Unauthorized');
  });

  it('is otherwise refused with the right one', async () => {
    await add('speller', {});
    for (const [given, correct] of Object.entries({
      'arn:aws:sqs:us-east-1:000000000000:jobs': 'sqs.jobs',
      'sns.arn:aws:sns:*:*:news': 'sns.news',
      'arn:aws:events:us-east-1:000000000000:event-bus/b': 'eventbridge.b',
      'https://localhost:4566/000000000000/jobs': 'sqs.jobs',
      'gcp.projects/p/topics/news': 'gcp.news',
      'projects/p/subscriptions/all': 'gcp.sub.all',
      'amqp.jobs': 'amqp.default.jobs',
      'amqp./.a:b': 'amqp.default.a%3Ab',
      '/queue/jobs': 'amqp.default.jobs',
      'kafka.dot.': 'kafka.dot.~0',
      'kafka.~group.a;b': 'kafka.~group.a%3Bb',
      'sb://localhost/Big': 'servicebus.Big',
      'mqtt.$share/g/a/#': 'mqtt.a/#',
      'mqtt.100%/a#': 'mqtt.100%25/a*',
      'orders.>': 'orders.*',
    })) {
      expect((await call('POST users', { name: 'x', write: [given] })).text).toContain(`Write '${correct}'`);
      expect((await call('PATCH users/speller', { grant: { read: [given] } })).status).toBe(400);
      await ok('PATCH users/speller', { grant: { read: [correct] } });
    }
    const authentication = { enable: true, users: [{ ...ROOT, read: ['amqp.jobs'] }] };
    await expect(startServer({ config: { authentication }, alone: true })).rejects.toThrow(
      "Write 'amqp.default.jobs'",
    );
  });
});

describe("a user's route", { timeout: 60_000 }, () => {
  it('keeps MQTT messages while it waits, and delivers only the topics that its owner may read', async () => {
    const owner = await add('owner', { read: ['mqtt.d/#'], write: ['mqtt.out'] });
    const client = await device();
    const got: string[] = [];
    await client.on('message', (_, body) => got.push(String(body))).subscribeAsync('out', { qos: 1 });
    const route = () => ok('GET resources/route/w');
    await ok('POST resources/route', { name: 'w', from: 'mqtt.d/#', to: 'mqtt.out' }, owner);
    await ok('PATCH users/owner', { revoke: { read: ['mqtt.d/#'] } });
    await client.publishAsync('d/a', 'early', { qos: 1 });
    await expect.poll(route, SOON).toContain('may not read');
    await client.publishAsync('d/a', 'late', { qos: 1 });
    await expect.poll(route, SOON).toContain('"backlog":2');
    expect(got).toEqual([]);
    await ok('PATCH users/owner', { grant: { read: ['mqtt.d/#'] } });
    await expect.poll(() => got, SOON).toEqual(['early', 'late']);

    const narrow = await add('narrow', { read: ['mqtt.m/a', 'mqtt.m/b'], write: ['mqtt.out'] });
    await ok('POST resources/route', { name: 'm', from: 'mqtt.m/#', to: 'mqtt.out', paused: true }, narrow);
    const properties = { userProperties: { 'polymq-key': 'm/a' } };
    for (const topic of ['m/a', 'm/b', 'm/c', 'm/a'])
      await client.publishAsync(topic, topic, { qos: 1, properties });
    await ok('PATCH users/narrow', { revoke: { read: ['mqtt.m/b'] } });
    await ok('PATCH resources/route/m', { paused: false }, narrow);
    await expect.poll(() => got.slice(2), SOON).toEqual(['m/a', 'm/a']);

    await ok('POST resources/route', { name: 'n', from: 'mqtt.n/#', to: 'mqtt.out' }, narrow);
    await client.publishAsync('n/a', '', { qos: 1 });
    await expect.poll(() => ok('GET resources/route/n'), SOON).toContain('are skipped');
    await ok('PATCH users/narrow', { grant: { read: ['mqtt.n/a'] } });
    await expect.poll(() => ok('GET resources/route/n'), SOON).not.toContain('are skipped');
  });

  it('is changed by others only with the right to manage, as are aliases and shovels', async () => {
    const user = await add('other', { read: ['*'], write: ['*'], manage: ['mine'] });
    const route = { name: 'r', from: 'from', to: 'to' };
    for (const name of ['to', 'mine']) await ok('POST resources/native-queue', { name });
    await ok('POST resources/route', route);
    await ok('POST resources/alias', { alias: 'also', channel: 'to' });
    const value = { 'src-uri': 'amqp://', 'src-queue': 'a', 'dest-uri': 'amqp://', 'dest-queue': 'b' };
    await ok('POST resources/amqp-shovel', { name: 's', value });
    for (const [path, change, status] of [
      ['route/r', { to: 'mine' }, 403],
      ['alias/also', { channel: 'mine' }, 403],
      ['amqp-shovel/%252F%2Fs', { value }, 404],
    ] as const) {
      expect((await call(`PATCH resources/${path}`, change, user)).status, path).toBe(status);
      expect((await call(`DELETE resources/${path}`, undefined, user)).status, path).toBe(status);
      await ok(`GET resources/${path}`);
    }
    await ok('DELETE resources/route/r', undefined, await add('legacy', {}));
    await ok('POST resources/route', route, user);
    await ok('DELETE resources/route/r', undefined, user);
  });
});

describe('the audit log', { timeout: 60_000 }, () => {
  it('names the right that is missing', async () => {
    await ok('POST resources/kafka-topic', { name: 'seen' });
    const { password } = await add('denied', { read: ['kafka.seen'] });
    const producer = new Kafka({
      brokers: [`127.0.0.1:${server().address('kafka').port}`],
      sasl: { mechanism: 'plain', username: 'denied', password },
      logLevel: logLevel.NOTHING,
      connectionTimeout: 60_000,
      retry: { retries: 0 },
    }).producer({ createPartitioner: Partitioners.DefaultPartitioner });
    onTestFinished(() => producer.disconnect());
    await producer.connect();
    for (const topic of ['seen', 'unseen'])
      await expect(producer.send({ topic, messages: [{ value: 'x' }] })).rejects.toThrow('authoriz');
    const amqp = await connect(`amqp://denied:${password}@127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => amqp.close());
    const channel = (await amqp.createChannel()).on('error', () => undefined);
    await expect(channel.assertQueue('', { exclusive: true })).rejects.toThrow('403');
    expect(await audited('denied', 'denied')).toEqual([
      'write kafka.seen',
      'read or write kafka.unseen',
      expect.stringMatching(/^write amqp.default.amq.gen-/),
    ]);
  });

  it('has one entry for each change', async () => {
    const user = await add('maker', { admin: true });
    const kinds =
      'native-queue sqs-queue sns-topic amqp-queue kafka-topic servicebus-queue pubsub-topic pubsub-subscription'.split(
        ' ',
      );
    const made = [];
    for (const kind of kinds) {
      const definition = { name: 'once', ...(kind === 'pubsub-subscription' && { topic: 'once' }) };
      await ok(`POST resources/${kind}`, definition, user);
      made.push({ kind, id: kind === 'amqp-queue' ? '%2F/once' : 'once' });
    }
    for (const { kind, id } of made)
      await ok(`DELETE resources/${kind}/${encodeURIComponent(id)}`, undefined, user);
    const names = made.map(({ kind, id }) => `${kind} ${id}`);
    expect(await audited('resource', 'maker')).toEqual(
      ['create', 'delete'].flatMap((verb) => names.map((name) => `${verb} ${name}`)),
    );
  });
});

it("ends an MQTT client's rights to the topics that it has just used", async () => {
  const user = await add('repeater', { read: ['mqtt.r/#', 'mqtt.s'], write: ['mqtt.w'] });
  const [client, root] = [await device(user), await device()];
  const received: string[] = [];
  client.on('message', (topic) => received.push(topic));
  for (const topic of ['r/a', 's']) await root.publishAsync(topic, 'x', { qos: 1, retain: true });
  await client.publishAsync('w', 'x', { qos: 1 });
  await client.subscribeAsync('r/#');
  await expect.poll(() => received).toEqual(['r/a']);

  await ok('PATCH users/repeater', { revoke: { read: ['mqtt.r/#'], write: ['mqtt.w'] } });
  await expect(client.publishAsync('w', 'x', { qos: 1 })).rejects.toThrow('Not authorized');
  await root.publishAsync('r/a', 'x', { qos: 1 });
  await client.subscribeAsync('s');
  await expect.poll(() => received).toEqual(['r/a', 's']);
});
