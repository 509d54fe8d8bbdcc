import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { Validator } from '@seriousme/openapi-schema-validator';
import type { FastifyInstance } from 'fastify';
import { describe, expect, it, onTestFinished } from 'vitest';
import { CONSOLE_TYPES_FILE, consoleTypes } from '../../scripts/openapi/console-types.ts';
import { openApiDocument } from '../../scripts/openapi/document.ts';
import { commit, wireOf } from '../clients/kafka/kafka-server.ts';
import { register } from '../clients/kafka/schema-rig.ts';
import { urlOf } from '../support/broker/server.ts';
import { startDev, type DevBroker } from '../support/broker/dev.ts';
import { callDocumented, OPENAPI_TEXT, OPERATIONS, type Call } from '../support/protocol-helpers/openapi.ts';

/** Answered in front of Fastify. */
const PROBES = ['GET /health', 'GET /ready', 'GET /ready/consumers', 'GET /metrics'];

describe('the OpenAPI document', { timeout: 120_000 }, () => {
  it('is up to date (run `npm run generate -- openapi`)', () => {
    expect(JSON.parse(OPENAPI_TEXT)).toEqual(JSON.parse(openApiDocument()));
  });

  it('has up-to-date types for the console (run `npm run generate -- openapi`)', () => {
    expect(readFileSync(CONSOLE_TYPES_FILE, 'utf8')).toBe(consoleTypes());
  });

  it('is valid, and its references resolve', async () => {
    const validator = new Validator();
    expect(await validator.validate(JSON.parse(OPENAPI_TEXT) as Record<string, unknown>)).toEqual({
      valid: true,
    });
    expect(validator.version).toBe('3.1');
    const ids = [...OPENAPI_TEXT.matchAll(/"operationId": "(\w+)"/g)].map(([, id]) => id);
    expect(new Set(ids).size).toBe(OPERATIONS.size);
  });

  it('is served, and has every registered route and no other', async () => {
    const { url } = await startDev();
    const registered = [...PROBES];
    const watch = (message: unknown): void =>
      void (message as { fastify: FastifyInstance }).fastify.addHook('onRoute', ({ method, url: path }) => {
        if (method !== 'HEAD') registered.push(`${String(method)} ${path}`);
      });
    // The admin API is built for its first request.
    subscribe('fastify.initialization', watch);
    onTestFinished(() => void unsubscribe('fastify.initialization', watch));
    expect(await (await fetch(url('api', '/api/v1/openapi.json'))).text()).toBe(OPENAPI_TEXT);
    const unnamed = (routes: string[]): string[] =>
      routes.map((one) => one.replaceAll(/:\w+|\{\w+\}/g, '*')).sort();
    expect(unnamed([...OPERATIONS.keys()])).toEqual(unnamed(registered));
  });

  it('matches real requests and responses of every operation', async () => {
    const broker = await startDev();
    const seen = new Set<string>();
    const api: Api = (route, status, call) => {
      const whole =
        PROBES.includes(route) || route.includes(' /v1/') ? route : route.replace(' ', ' /api/v1');
      seen.add(`${whole} ${status}`);
      return callDocumented(broker.url('api'), whole, status, call);
    };
    for (const journey of [resources, partitions, queues, messages, logs, operations, testing])
      await journey(api, broker);

    await security(seen);

    const successes = [...OPERATIONS].flatMap(([route, { responses }]) =>
      Object.keys(responses).flatMap((status) => (status.startsWith('2') ? [`${route} ${status}`] : [])),
    );
    // test/deploy/files/monitoring.test.ts has a cluster, and test/system/browser/users.test.ts an identity provider.
    expect(successes.filter((one) => !seen.has(one))).toEqual([
      'GET /api/v1/cluster 200',
      'POST /api/v1/sign-in/start 200',
      'POST /api/v1/sign-in/finish 200',
    ]);
  });

  it('says which operations need a token', async () => {
    const { url } = await startDev({
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_JWT_CONFIG_KEY: 'k'.repeat(64),
      CONNECTORS_AWS_CREDENTIALS: 'key=secret',
    });
    for (const [route, { responses }] of OPERATIONS)
      await callDocumented(
        url('api'),
        route,
        '401' in responses ? 401 : route.startsWith('POST') ? 412 : 200,
        { path: ['a', 'b'] },
      );
  });
});

/** Routes are given without `/api/v1`. */
type Api = <T>(route: string, status: number, call?: Call) => Promise<T>;

const HELLO = { messages: [{ body: 'hello', tags: { a: 'b' } }] };
const ORDERS = { path: ['sqs.orders'] };

async function security(seen: Set<string>): Promise<void> {
  const { url } = await startDev({
    AUTHENTICATION_ENABLE: 'true',
    AUTHENTICATION_USERS: JSON.stringify([{ name: 'root', password: 'root-secret', admin: true }]),
  });
  const api: Api = (route, status, call) => {
    const whole = route.replace(' ', ' /api/v1');
    seen.add(`${whole} ${status}`);
    return callDocumented(url('api'), whole, status, {
      ...call,
      path: ['shop'],
      headers: { authorization: 'Bearer root~root-secret' },
    });
  };
  await api('POST /users', 201, { body: { name: 'shop', write: ['sqs.orders'] } });
  await api('PATCH /users/{name}', 200, { body: { grant: { read: ['sqs.*'] } } });
  await api('POST /users/{name}/rotate', 200, { body: { overlapSeconds: 60 } });
  for (const path of ['users', 'audit', 'security', 'sign-in']) await api(`GET /${path}`, 200);
  await api('GET /users/{name}/deliveries', 200);
  await api('DELETE /users/{name}', 204);
}

async function partitions(api: Api, { running }: DevBroker): Promise<void> {
  await api('POST /resources/{kind}', 201, {
    path: ['kafka-topic'],
    body: { name: 'clicks', partitions: 2 },
  });
  const [topic, group] = [{ path: ['kafka-topic', 'clicks'] }, { path: ['kafka-group', 'counter'] }];
  const body = { body: 'hello', attributes: { a: 'b' }, properties: { key: 'k' } };
  await api('POST /resources/{kind}/{id}/publish', 201, { ...topic, body });
  await api('POST /resources/{kind}/{id}/records', 200, { ...topic, body: { key: 'k', max: 5 } });
  await register(urlOf(running, 'schema-registry'), 'clicks-value', '"string"');
  await api('GET /subjects', 200);
  await api('GET /subjects/{subject}', 200, { path: ['clicks-value'] });
  await commit(await wireOf(running), 'counter', 'clicks', [0, 0]);
  await api('POST /resources/{kind}/{id}/reset-offsets', 200, { ...group, body: { to: 'latest' } });
  for (const one of [topic, group]) await api('GET /resources/{kind}/{id}', 200, one);
}

async function resources(api: Api): Promise<void> {
  const definitions = {
    'sqs-queue': [{ name: 'dead' }, { name: 'orders', deadLetter: { queue: 'dead', maxReceiveCount: 1 } }],
    'sns-topic': [{ name: 'news' }],
    'sns-subscription': [
      { topic: 'news', queue: 'orders', attributes: { FilterPolicy: { a: ['b'] } } },
      { topic: 'news', queue: 'missing' },
    ],
    'pubsub-topic': [{ name: 'projects/p/topics/events' }],
    'pubsub-subscription': [{ name: 'projects/p/subscriptions/audit', topic: 'projects/p/topics/events' }],
    'amqp-exchange': [{ name: 'shop', type: 'topic' }],
    'amqp-queue': [{ name: 'jobs' }],
    'amqp-binding': [{ source: 'shop', destination: 'jobs', routingKey: 'job.*' }],
    'native-queue': [{ name: 'native' }],
    'native-log': [{ name: 'log' }],
    alias: [{ alias: 'other', channel: 'sqs.orders' }],
  };
  for (const [kind, bodies] of Object.entries(definitions))
    for (const body of bodies) await api('POST /resources/{kind}', 201, { path: [kind], body });
  const orders = { path: ['sqs-queue', 'orders'] };
  await api('GET /resource-kinds', 200);
  await api('POST /migrations/{product}/{step}', 200, { path: ['rabbitmq', 'counts'], body: { queues: [] } });
  const files = [{ name: 'shop.yaml', lists: { 'connectors.aws.topics': ['["declared"]'] } }];
  for (const action of ['plan', 'apply']) {
    const { id } = await api<{ id: string }>(`POST /declarations/${action}`, 200, { body: { files } });
    await expect.poll(() => api('GET /declarations/runs/{id}', 200, { path: [id] })).toHaveProperty('result');
  }
  await api('GET /resources', 200, { query: { max: 8 } });
  await api('GET /resources', 200, { query: { sort: 'ready', role: ['queue', 'topic', 'route'] } });
  await api('GET /resources/{kind}/{id}', 200, orders);
  await api('PATCH /resources/{kind}/{id}', 200, {
    ...orders,
    body: { attributes: { VisibilityTimeout: 60 } },
  });
  await api('POST /dry-runs', 200, { body: { action: 'delete', kind: 'sqs-queue', id: 'orders' } });
  await api('POST /resources/{kind}/{id}/purge', 200, {
    ...orders,
    query: { report: 'true' },
    body: { inFlight: true },
  });
  await api('GET /resources/{kind}/{id}/history', 200, orders);
  await api('GET /history', 200);
  await api('GET /queues/{channel}/groups', 200, { ...ORDERS, query: { max: 5 } });
  await api('GET /problems', 200, { query: { max: 50 } });
  await api('GET /topology', 200, { query: { max: 50 } });
  for (const status of [201, 200])
    await api('POST /resources/{kind}', status, {
      path: ['native-queue'],
      query: { report: 'true' },
      body: { name: 'twice' },
    });
  await api('DELETE /resources/{kind}/{id}', 200, {
    path: ['native-queue', 'twice'],
    query: { report: 'true' },
  });
  await api('DELETE /resources/{kind}/{id}', 204, { path: ['alias', 'other'] });
  await api('GET /resources/{kind}/{id}', 404, { path: ['alias', 'other'] });
}

async function queues(api: Api): Promise<void> {
  for (const channel of ['sqs.orders', 'sns.news', 'sqs.stray', 'plain'])
    await api('POST /queues/{channel}/messages', 201, { path: [channel], body: HELLO });
  await api('POST /aliases', 201, { body: { alias: 'second', channel: 'plain' } });
  await api('POST /aliases', 409, { body: { alias: 'second', channel: 'native' } });
  await api('GET /aliases', 200);
  await api('DELETE /aliases/{alias}', 204, { path: ['second'] });
  await api('GET /queues', 200, { query: { prefix: 'sqs.' } });
  await api('GET /queues/{channel}', 200, ORDERS);
  await api('GET /queues/{channel}', 400, { path: ['not a name'] });
  await api('GET /queues/{channel}/messages', 200, { ...ORDERS, query: { max: 5 } });
  await api('POST /queues/{channel}/receive', 200, { ...ORDERS, body: { max: 1 } });
  await api('POST /queues/{channel}/settle', 200, {
    ...ORDERS,
    body: { action: 'ack', receipts: ['999-1-sqs.orders'] },
  });
  await api('GET /channels/{channel}', 200, ORDERS);
  await api('POST /resources/{kind}/{id}/pause', 200, { path: ['sqs-queue', 'orders'], body: {} });
  await api('POST /resources/{kind}/{id}/resume', 200, { path: ['sqs-queue', 'orders'], body: {} });
  await api('POST /queues/{channel}/move', 200, { ...ORDERS, body: { to: 'plain', dryRun: true } });
  await api('POST /queues/{channel}/move', 200, { ...ORDERS, body: { to: 'plain' } });
  await api('DELETE /queues/{channel}', 412, { path: ['plain'] });
  await api('POST /queues/{channel}/purge', 200, { path: ['plain'], body: { inFlight: true } });
  await api('DELETE /queues/{channel}', 200, { path: ['plain'], query: { force: 'true' } });
}

async function messages(api: Api, { url }: DevBroker): Promise<void> {
  const news = ['sns-topic', 'news'];
  await api('POST /resources/{kind}/{id}/publish', 200, { path: news, body: { body: 'x', dryRun: true } });
  await api('POST /resources/{kind}/{id}/publish', 201, {
    path: news,
    body: { body: 'x', attributes: { a: 'b' } },
  });
  await api('POST /queues/{channel}/publish', 200, { ...ORDERS, body: { body: 'x', dryRun: true } });
  await api('POST /queues/{channel}/publish', 201, { ...ORDERS, body: { body: 'x'.repeat(5000) } });
  // A second receive dead-letters both messages.
  const receive = 'Action=ReceiveMessage&VisibilityTimeout=0&MaxNumberOfMessages=10';
  const dead = { path: ['sqs.dead'] };
  let refs: string[] = [];
  const browse = async (): Promise<number> => {
    await (
      await fetch(url('aws', '/000000000000/orders'), { method: 'POST', body: new URLSearchParams(receive) })
    ).text();
    const page = await api<{ messages: { ref: string }[] }>('GET /queues/{channel}/browse', 200, dead);
    return (refs = page.messages.map(({ ref }) => ref)).length;
  };
  await expect.poll(browse, { timeout: 30_000 }).toBe(2);
  await api('GET /queues/{channel}/messages/{ref}', 200, { path: ['sqs.dead', refs[0] ?? ''] });
  await api('POST /queues/{channel}/search', 200, { ...dead, body: { filter: { text: 'x' }, max: 1 } });
  await api('POST /queues/{channel}/redrive', 200, {
    ...dead,
    body: { refs: refs.slice(0, 1), edit: { body: 'y' } },
  });
  await api('POST /queues/{channel}/delete-messages', 200, { ...dead, body: { filter: {} } });
}

async function logs(api: Api): Promise<void> {
  await api('POST /logs/{channel}/events', 201, { path: ['log'], body: HELLO });
  await api('GET /logs/{channel}/events', 200, { path: ['log'], query: { from: 1 } });
  await api('GET /logs', 200);
  for (const kind of ['queues', 'events_stores']) await api(`GET /v1/stats/${kind}`, 200);
  await api('GET /channels', 200);
  const meanwhile = (): Promise<unknown> =>
    api('POST /events/{channel}', 200, { path: ['live'], body: HELLO });
  await api('GET /events/{channel}', 200, { path: ['live'], meanwhile });
  await api('GET /watch', 200, { query: { channel: 'live' }, meanwhile });
}

async function operations(api: Api, { running, url }: DevBroker): Promise<void> {
  for (const route of [
    ...PROBES,
    'GET /openapi.json',
    'GET /overview',
    'GET /memory',
    'GET /strict',
    'GET /protocols',
    'GET /trace/settings',
  ])
    await api(route, 200);
  await api('GET /cluster', 404);
  await api('GET /overview', 403, { headers: { origin: 'https://elsewhere.example' } });
  await api('GET /trace', 200, { query: { channel: '*', max: 1000 } });
  await api('GET /trace', 200, { query: { text: 'e' } });
  await api('GET /trace', 200, { query: { problems: 'true' } });
  await api('PUT /trace/settings', 200, { body: { enable: true } });

  const backup = await api<{ id: string; partitions: { node: string }[] }>('POST /backups', 201);
  const read = { node: backup.partitions[0]?.node, partition: 0, of: 'state', ranges: [[0, 1]] };
  await api('POST /backups/{id}/read', 200, { path: [backup.id], body: read });
  await api('PUT /backups/{id}', 204, { path: [backup.id] });
  await api('DELETE /backups/{id}', 204, { path: [backup.id] });
  await api('PUT /backups/{id}', 404, { path: [backup.id] });

  const sms = new URLSearchParams({ Action: 'Publish', PhoneNumber: '+15555550100', Message: 'hi' });
  await (await fetch(url('aws'), { method: 'POST', body: sms })).text();
  await api('GET /captures', 200, { query: { protocol: 'sms' } });
  expect(await api('DELETE /captures', 200)).toEqual({ deleted: 1 });

  const socket = connect(running.address('aws').port, '127.0.0.1').on('error', () => undefined);
  onTestFinished(() => void socket.destroy());
  let id: string | undefined;
  const listed = async (): Promise<unknown> => {
    const { connections } = await api<{ connections: { id: string; peer: string }[] }>(
      'GET /connections',
      200,
    );
    return (id = connections.find(({ peer }) => peer.endsWith(`:${socket.localPort}`))?.id);
  };
  await expect.poll(listed, { timeout: 30_000 }).toBeDefined();
  await api('DELETE /connections/{id}', 204, { path: [id ?? ''] });
}

async function testing(api: Api, { url }: Awaited<ReturnType<typeof startDev>>): Promise<void> {
  await api('GET /test/clock', 200);
  await api('POST /test/clock', 200, { body: { advanceMs: 1000 } });
  await api('POST /test/wait', 200, { body: { channel: 'sqs.orders', attributes: { a: 'b' } } });
  await api('POST /test/wait', 408, { body: { body: { kind: 'none' }, timeoutMs: 0 } });
  await api('POST /test/expect-no-message', 200, { body: { text: 'none', timeoutMs: 0 } });
  await api('POST /test/expect-no-message', 409, { body: { text: 'hello' } });
  await api('POST /test/trace', 200, { body: { text: 'hello' } });
  await api('GET /test/report', 200);
  await api('POST /test/idle', 408, { body: { timeoutMs: 0 } });
  await api('POST /test/consumer', 408, { body: { channel: 'sqs.orders', timeoutMs: 0 } });
  const sqs = async (fields: Record<string, string>) =>
    (await fetch(url('aws'), { method: 'POST', body: new URLSearchParams(fields) })).text();
  await sqs({ Action: 'CreateQueue', QueueName: 'polled' });
  const QueueUrl = url('aws', '/000000000000/polled');
  const cut = expect(sqs({ Action: 'ReceiveMessage', QueueUrl, WaitTimeSeconds: '20' })).rejects.toThrow();
  await api('POST /test/consumer', 200, { body: { channel: 'sqs.polled' } });
  await api('POST /test/outage', 200, { body: { mode: 'refuse' } });
  await cut;
  await api('DELETE /test/outage', 204);
  const fault = { channel: 'sqs.*', kind: 'delay', delayMs: 5, probability: 0.5, count: 2 };
  const { id } = await api<{ id: string }>('POST /test/faults', 201, { body: fault });
  await api('GET /test/faults', 200);
  await api('DELETE /test/faults/{id}', 204, { path: [id] });
  await api('DELETE /test/faults', 204);
  await api('POST /test/reset', 200, { body: { keepResources: true } });
  await api('POST /test/idle', 200, { body: { timeoutMs: 60_000 } });
}
