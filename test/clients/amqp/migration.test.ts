import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { takeHeader } from '../../../src/connectors/amqp/migration/broker-headers.ts';
import { encodeProperties } from '../../../src/connectors/amqp/wire/properties.ts';
import { runCli } from '../../support/broker/cli.ts';
import { startServer, urlOf, useServer } from '../../support/broker/server.ts';
import { table } from '../../support/protocol-helpers/amqp-frames.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { tableFromJson } from '../../../src/connectors/amqp/mapping/json-headers.ts';

const target = useServer({ connectors: ['amqp'] });
const source = useServer({
  connectors: ['amqp'],
  alone: true,
  config: { connectors: { amqp: { managementEnable: true, managementPort: 0 } } },
});

async function channelTo(running: RunningBroker) {
  const connection = (await connect(urlOf(running, 'amqp').replace('http', 'amqp'))).on(
    'error',
    () => undefined,
  );
  onTestFinished(() => connection.close().catch(() => undefined));
  return connection.createConfirmChannel();
}

async function step(running: RunningBroker, name: string, body: object): Promise<unknown> {
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  return (await fetch(`${urlOf(running, 'api')}/api/v1/migrations/rabbitmq/${name}`, init)).json();
}

it("moves a backlog from a broker with RabbitMQ's API", async () => {
  const old = await channelTo(source());
  await old.assertQueue('orders');
  await old.bindQueue('orders', 'amq.topic', '#');
  for (const key of 'abc') old.publish('amq.topic', key, Buffer.alloc(2_000_000));
  await old.waitForConfirms();
  const url = urlOf(source(), 'amqp-management').replace('//', '//user:hunter2@');
  expect(await runCli(target(), ['migrate', 'rabbitmq', url, '--apply'])).toMatchObject({
    error: '',
    code: 0,
    out: expect.stringMatching(/orders +3 +0 +3\n/),
  });
  const channel = await channelTo(target());
  for (const routingKey of 'abc')
    expect(await channel.get('orders')).toMatchObject({ fields: { exchange: 'amq.topic', routingKey } });
}, 120_000);

it('leaves in the source what a storage quota refuses, and names the quota', async () => {
  const storage = [{ name: 'team', channels: ['amqp.default.limited'], bytes: 1000 }];
  const running = await startServer({ connectors: ['amqp'], alone: true, config: { quotas: { storage } } });
  onTestFinished(() => running.stop(0));
  const old = await channelTo(source());
  await old.assertQueue('limited');
  for (let i = 0; i < 2; i++) old.sendToQueue('limited', Buffer.alloc(2000));
  await old.waitForConfirms();
  const url = urlOf(source(), 'amqp-management').replace('//', '//user:hunter2@');
  const { code, out, error } = await runCli(running, ['migrate', 'rabbitmq', url, '--apply']);
  expect(code).toBe(1);
  expect(out).not.toContain('Trying again');
  expect(error).toContain("queue 'limited' has 1 left in RabbitMQ: The storage quota 'team'");
  expect(await old.get('limited', { noAck: true })).toMatchObject({ fields: { redelivered: false } });
}, 120_000);

it.each([false, true])(
  'says in the plan whether clients need TLS, with allowPlain %s',
  async (allowPlain) => {
    const authority = await TestAuthority.create();
    const { certificate, key } = await authority.server();
    const folder = temporaryFolder();
    const ca = join(folder.path, 'ca.pem');
    writeFileSync(ca, authority.certificate);
    const security = { certData: certificate, keyData: key, allowPlain };
    const running = await startServer({
      connectors: ['amqp'],
      alone: true,
      config: { security, connectors: { amqp: { tlsPort: 0 } } },
    });
    onTestFinished(() => running.stop(0).then(() => folder.remove()));
    const url = urlOf(source(), 'amqp-management').replace('//', '//user:hunter2@');
    const api = urlOf(running, 'api').replace('http', 'https');
    const { error, out } = await runCli(running, ['migrate', 'rabbitmq', url, '--api', api, '--ca', ca]);
    expect(error).toBe('');
    expect(out.includes('Clients must use TLS')).toBe(!allowPlain);
  },
  120_000,
);

it('says what differs about a user that an earlier run has moved', async () => {
  const running = await startServer({ connectors: ['amqp'], alone: true });
  onTestFinished(() => running.stop(0));
  const fileWith = (value: string) =>
    JSON.stringify({
      users: [{ name: 'ops', password_hash: btoa(value.repeat(36)), tags: ['administrator'] }],
      permissions: [{ user: 'ops', vhost: '/', configure: '', write: '', read: value }],
    });
  await step(running, 'import', { definitions: fileWith('a') });
  const planWith = (value: string) =>
    step(running, 'plan', { definitions: fileWith(value), connection: 'none', address: '', vhosts: [] });
  expect(await planWith('a')).toMatchObject({ skipped: [] });
  expect(await planWith('b')).toMatchObject({
    skipped: [
      "user 'ops': Polymq already has this user, and keeps the password that it has there",
      "permission of 'ops': Polymq already has this user, and keeps the permissions that it has there",
    ],
  });
}, 120_000);

async function startManaged(): Promise<RunningBroker> {
  const amqp = { managementEnable: true, managementPort: 0 };
  const running = await startServer({ connectors: ['amqp'], alone: true, config: { connectors: { amqp } } });
  onTestFinished(() => running.stop(0));
  return running;
}

async function manage(running: RunningBroker, method: string, path: string, body?: object): Promise<void> {
  const answer = await fetch(`${urlOf(running, 'amqp-management')}/api/${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('ops:secret')}`, 'content-type': 'application/json' },
    body: body ? JSON.stringify(body) : null,
  });
  expect(answer.ok, await answer.text()).toBe(true);
}

it('names in a later plan what was deleted on only one of the brokers', async () => {
  const old = await startManaged();
  const running = await startManaged();
  const vhost = '/';
  const names = ['ops', 'gone', 'revoked'];
  const policy = { vhost, name: 'cap', pattern: '^kept$', definition: { 'max-length': 5 } };
  await manage(old, 'POST', 'definitions', {
    users: names.map((name) => ({ name, password: 'secret', tags: ['administrator'] })),
    permissions: names.map((user) => ({ user, vhost, configure: '.*', write: '.*', read: '.*' })),
    exchanges: [{ vhost, name: 'events', type: 'topic', durable: true }],
    queues: ['kept', 'jobs'].map((name) => ({ vhost, name, durable: true })),
    bindings: ['a', 'b'].map((key) => ({
      vhost,
      source: 'amq.topic',
      destination: 'kept',
      destination_type: 'queue',
      routing_key: key,
    })),
    policies: [policy],
    parameters: [{ vhost, name: 'cap', component: 'operator_policy', value: policy }],
  });
  const command = ['migrate', 'rabbitmq', urlOf(old, 'amqp-management').replace('//', '//ops:secret@')];
  const silent = { code: 0, out: expect.not.stringMatching(/Missing in/) };
  expect(await runCli(running, [...command, '--apply'])).toMatchObject(silent);
  await manage(running, 'PUT', 'users/own', { password: 'secret', tags: '' });
  expect(await runCli(running, command)).toMatchObject(silent);

  for (const path of ['users/gone', 'permissions/%2F/revoked']) await manage(old, 'DELETE', path);
  for (const path of [
    'exchanges/%2F/events',
    'queues/%2F/jobs',
    'bindings/%2F/e/amq.topic/q/kept/a',
    'policies/%2F/cap',
    'operator-policies/%2F/cap',
  ])
    await manage(running, 'DELETE', path);
  const { out } = await runCli(running, command);
  const listed = (heading: string) =>
    out
      .split('\n\n')
      .find((part) => part.startsWith(heading))
      ?.split('\n  - ')
      .slice(1);
  expect(listed('Missing in Polymq')).toEqual([
    "queue 'jobs'",
    "exchange 'events'",
    "binding 'a' from exchange 'amq.topic' to queue 'kept'",
    "policy 'cap'",
    "operator_policy 'cap'",
  ]);
  expect(listed('Missing in RabbitMQ')).toEqual(["user 'gone'", "permission of 'revoked'"]);
}, 120_000);

it('moves one virtual host or queue at a time, and gives a shared user its permissions with each', async () => {
  const [old, running] = [await startManaged(), await startManaged()];
  const all = { configure: '.*', write: '.*', read: '.*' };
  const queue = (vhost: string, name: string, given: object = {}) => ({
    vhost,
    name,
    durable: true,
    arguments: given,
  });
  await manage(old, 'POST', 'definitions', {
    vhosts: [{ name: 'shop' }, { name: 'bill' }],
    users: ['ops', 'clerk'].map((name) => ({ name, password: 'secret', tags: ['administrator'] })),
    permissions: [
      { user: 'ops', vhost: 'shop', ...all },
      ...['ops', 'clerk'].map((user) => ({ user, vhost: 'bill', ...all })),
    ],
    queues: [
      queue('shop', 'orders', { 'x-dead-letter-exchange': '', 'x-dead-letter-routing-key': 'failed' }),
      queue('shop', 'failed'),
      queue('bill', 'invoices'),
    ],
  });
  const url = urlOf(old, 'amqp-management').replace('//', '//ops:secret@');
  const migrate = (...flags: string[]) => runCli(running, ['migrate', 'rabbitmq', url, '--apply', ...flags]);
  const exported = async () => {
    const headers = { authorization: `Basic ${btoa('ops:secret')}` };
    return (await fetch(`${urlOf(running, 'amqp-management')}/api/definitions`, { headers })).json();
  };
  expect(await migrate('--except-queue', 'ordres')).toMatchObject({ code: 2 });
  expect(await migrate('--vhost', 'shpo')).toMatchObject({ code: 2 });
  expect(await migrate('--vhost', 'shop', '--queue', 'invoices')).toMatchObject({ code: 2 });
  expect(await migrate('--vhost', 'shop', '--queue', 'ord*')).toMatchObject({
    code: 1,
    error: expect.stringMatching(/dead-letters to queue 'failed'.*--accept queue:shop\/orders/),
  });
  expect(await exported()).toMatchObject({ users: [{ name: 'ops' }], queues: [{ name: 'orders' }] });
  // The same password gets another salt.
  await manage(running, 'PUT', 'users/ops', { password: 'secret', tags: 'administrator' });
  const value = {
    'src-uri': 'amqp:///shop',
    'src-exchange': 'amq.topic',
    'dest-uri': 'amqp:///bill',
    'dest-queue': 'invoices',
  };
  await manage(old, 'PUT', 'parameters/shovel/shop/feed', { value });
  expect(await migrate('--vhost', 'bill')).toMatchObject({
    code: 1,
    error: expect.stringContaining('--accept shovel:shop/feed'),
  });
  expect(await exported()).toMatchObject({
    permissions: expect.arrayContaining([{ user: 'ops', vhost: 'bill', ...all }]),
    queues: { length: 2 },
  });
  await manage(running, 'DELETE', 'permissions/bill/ops');
  expect(await migrate('--vhost', 'bill', '--vhost', 'shop', '--except-queue', 'polymq-*')).toMatchObject({
    code: 0,
  });
  expect(await migrate('--vhost', 'bill')).toMatchObject({ code: 0 });
  expect(await exported()).toMatchObject({ permissions: { length: 2 }, parameters: [{ name: 'feed' }] });
}, 120_000);

it('takes nothing from a queue that has a consumer or an unaccepted risk, and moves the rest', async () => {
  const [old, running] = [await startManaged(), await startManaged()];
  const channel = await channelTo(old);
  for (const queue of ['consumed', 'free', 'risky']) {
    await channel.assertQueue(queue);
    for (const body of 'abc') channel.sendToQueue(queue, Buffer.from(body));
  }
  await channel.waitForConfirms();
  await channel.prefetch(1);
  await channel.consume('consumed', () => undefined);
  const policies = [
    { vhost: '/', name: 'own', pattern: '^risky$', definition: { 'message-ttl': 3_600_000 } },
  ];
  await step(running, 'import', { definitions: JSON.stringify({ policies }) });
  const url = urlOf(old, 'amqp-management').replace('//', '//user:hunter2@');
  const { code, out, error } = await runCli(running, ['migrate', 'rabbitmq', url, '--apply']);
  expect(code).toBe(1);
  for (const row of [/consumed +0 +3 +0\n/, /free +3 +0 +3\n/, /risky +0 +3 +0\n/]) expect(out).toMatch(row);
  expect(error).toContain("queue 'consumed' has 3 left in RabbitMQ: it has consumers in RabbitMQ");
  expect(error).toMatch(/x-message-ttl 3600000 in Polymq \(under policy 'own'\).*--accept queue:risky/);
}, 120_000);

const plan = (file: object) =>
  step(target(), 'plan', { definitions: JSON.stringify(file), connection: 'none', address: '', vhosts: [] });

it.each([
  ['classic', 'max-length', 1],
  ['classic', 'max-length-bytes', 1],
  ['classic', 'message-ttl', 3_600_000],
  ['classic', 'expires', 3_600_000],
  ['quorum', 'delivery-limit', 1],
  ['stream', 'max-age', '1h'],
])('reports a conflict if a %s queue with messages would get %s', async (type, key, limit) => {
  const channel = await channelTo(target());
  await channel.assertQueue(key, { arguments: { 'x-queue-type': type } });
  const value = { vhost: '/', name: key, pattern: `^${key}$`, definition: { [key]: limit } };
  const file = { policies: [value] };
  expect(await plan(file)).toMatchObject({ conflicts: [] });
  channel.sendToQueue(key, Buffer.from('x'));
  await channel.waitForConfirms();
  const refused = { conflicts: [expect.stringMatching(`queue '${key}' holds 1 .* its ${key}`)] };
  expect(await plan(file)).toMatchObject(refused);
  const parameters = [{ vhost: '/', name: key, component: 'operator_policy', value }];
  if (type !== 'stream') expect(await plan({ parameters })).toMatchObject(refused);
  if (type === 'quorum')
    expect(await plan({ rabbit_version: '4.2.5', vhosts: [{ name: '/' }] })).toMatchObject(refused);
  await step(target(), 'import', { definitions: JSON.stringify(file) });
  expect(await plan(file)).toMatchObject({ conflicts: [] });
  await channel.deleteQueue(key);
});

it.each([
  'http://user:hunter2@HOST',
  "http://user:a='hunter2@HOST",
  'rabbitmq user:hunter2@HOST',
  'rabbitmq http://user:1/hunter2@HOST',
  'rabbitmq http://user:a@HOST#hunter2@HOST',
  'rabbitmq http://user:hunter2@HOST --follow',
  'rabbitmq http://user:a@HOST http://user:hunter2@HOST',
  'rabbitmq http://user:a@HOST --amq=amqp://user:hunter2@HOST',
  'rabbitmq http://user:a@HOST --amqp amqp://user:1/hunter2@HOST',
  'rabbitmq http://user:a@HOST --amqp amqp://user:hunter2@HOST/vhost',
])('refuses `migrate %s` without printing the password', async (line) => {
  const { host } = new URL(urlOf(source(), 'amqp-management'));
  const { code, out, error } = await runCli(target(), [
    'migrate',
    ...line.replaceAll('HOST', host).split(' '),
  ]);
  expect(code).toBe(2);
  expect(out + error).not.toContain('hunter2');
});

it("keeps a stream's position and the count of repeats through a restart", async () => {
  const folder = temporaryFolder();
  const start = () => startServer({ connectors: ['amqp'], folder: folder.path });
  let running = await start();
  onTestFinished(() => running.stop(0).then(() => folder.remove()));
  const stream = { source: 'old', vhost: '/', name: 'events' };
  const store = (...offsets: number[]) => {
    const lists = offsets.map((offset) =>
      encodeProperties({ headers: table({ 'x-stream-offset': offset }) }),
    );
    const messages = lists.map((list) => ({
      exchange: '',
      routingKey: '',
      redelivered: false,
      body: '',
      properties: list.toString('base64'),
    }));
    return step(running, 'store', { ...stream, messages });
  };
  const channel = await channelTo(running);
  await channel.assertQueue('events', { arguments: { 'x-queue-type': 'stream' } });
  await Promise.all([
    store(7, 9),
    store(7, 9),
    step(running, 'repeats', { ...stream, add: 2, isLast: false }),
  ]);
  for (let i = 0; i < 600; i++) channel.sendToQueue('events', Buffer.from('published here'));
  await channel.waitForConfirms();
  await running.stop(0);
  running = await start();
  expect(await step(running, 'room', stream)).toMatchObject({ position: 10 });
  await store(9, 10);
  expect(await step(running, 'counts', { queues: [stream] })).toMatchObject({ counts: [603] });
  for (const total of [2, 0])
    expect(await step(running, 'repeats', { ...stream, add: 0, isLast: true })).toEqual({ total });
}, 120_000);

it('does not hold the rejections of a retried message against its delivery limit', async () => {
  const channel = await channelTo(target());
  const queue = { source: 'old', vhost: '/', name: 'retried' };
  await channel.assertQueue('retried', { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 5 } });
  const death = { queue: 'retried', reason: 'rejected', count: 8, exchange: '', 'routing-keys': ['retried'] };
  const properties = encodeProperties({
    headers: tableFromJson({ 'x-death': [death], 'x-delivery-count': 8 }),
  });
  const message = { exchange: '', routingKey: 'retried', redelivered: true, body: '' };
  await step(target(), 'store', {
    ...queue,
    messages: [{ ...message, properties: properties.toString('base64') }],
  });
  for (const count of [1, 2, 3]) {
    const got = await vi.waitUntil(() => channel.get('retried'), 20_000);
    expect(got.properties.headers).toMatchObject({ 'x-delivery-count': count });
    channel.reject(got);
  }
});

it("removes RabbitMQ's header from a delivery, and no other byte", () => {
  const listWith = (headers: Record<string, number>) =>
    encodeProperties({
      contentType: 'a',
      appId: 'b',
      headers: new Map([
        ['small', { tag: 'b', value: 1 }],
        ...table(headers),
        ['long', { tag: 'l', value: 2n ** 62n + 1n }],
      ]),
    });
  expect(takeHeader(listWith({ count: 3 }), 'count')).toEqual({ value: 3, rest: listWith({}) });
  expect(takeHeader(listWith({}), 'count')).toEqual({ value: undefined, rest: listWith({}) });
});
