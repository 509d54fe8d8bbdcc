import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { partsOf } from '../../../../src/connectors/amqp/mapping/message-origin.ts';
import { decodeProperties } from '../../../../src/connectors/amqp/wire/properties.ts';
import type { ChannelName } from '../../../../src/core/channel-name.ts';
import { metricsOf, startServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { TestAuthority, writePems } from '../../../support/harness/certificates.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import { ONE_NODE, startAmqpServer, type AmqpServer, type AmqpServerOptions } from '../amqp-server.ts';
import { call, get } from '../management-call.ts';
import { runProbes } from './probes.ts';
import recorded from './rabbitmq-4.2-answers.json' with { type: 'json' };

type Json = Record<string, unknown>;

const start = (config: AmqpServerOptions['config'] = {}) =>
  startAmqpServer({ config: { managementEnable: true, managementPort: 0, ...config } });
const eventually = (read: () => Promise<unknown>) => expect.poll(read, { timeout: 30_000, interval: 10 });
let [here, there] = [] as unknown as [AmqpServer, AmqpServer];

beforeAll(async () => {
  [here, there] = [await start(), await start({ users: [{ name: 'guest', password: 'guest' }] })];
});
afterAll(async () => {
  await here.stop();
  await there.stop();
});

const put = (server: AmqpServer, name: string, value: Json) =>
  call(server, 'PUT', `parameters/shovel/%2F/${name}`, {
    value: { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'reconnect-delay': 0.01, ...value },
  });
const statusOf = async (server: AmqpServer, name: string) =>
  ((await get(server, 'shovels')) as Json[]).find((one) => one['name'] === name);
const depthOf = async (server: AmqpServer, queue: string) =>
  ((await get(server, `queues/%2F/${queue}`)) as Json)['messages'];

async function fill(server: AmqpServer, queue: string, count: number, options: object = {}): Promise<void> {
  const connection = await connect(server.url);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue(queue);
  for (let i = 0; i < count; i++) channel.sendToQueue(queue, Buffer.from(String(i)), options);
  await channel.waitForConfirms();
  await connection.close();
}

describe('Shovels', () => {
  it('answer as RabbitMQ 4.2 does, apart from passwords and the texts of some errors', async () => {
    const server = await start();
    onTestFinished(() => server.stop());
    const answers = await runProbes({
      port: server.port,
      managementPort: server.ports.get('amqp-management')!,
    });
    const comparable = (all: unknown): unknown =>
      JSON.parse(JSON.stringify(all), (key, value: unknown) =>
        key === 'reason' && !/specify '.*'\n$|may not connect|^Not Found/.test(String(value))
          ? 'some text'
          : value,
      );
    expect(comparable(answers)).toEqual(
      comparable(JSON.parse(JSON.stringify(recorded).replaceAll(':guest@', ':****@'))),
    );
  });

  it('keep every property and header type on the way to another broker and back', async () => {
    const types = [
      'byte',
      'unsignedbyte',
      'short',
      'unsignedshort',
      'int',
      'unsignedint',
      'long',
      'float',
      'double',
      'timestamp',
    ];
    const headers = {
      ...Object.fromEntries(types.map((type) => [type, { '!': type, value: 1 }])),
      large: { '!': 'long', value: 2n ** 62n + 1n },
      nested: { list: [null, true, Buffer.from([255])] },
    };
    for (const queue of ['out', 'original'])
      await fill(here, queue, 1, { headers, persistent: true, priority: 3, userId: 'guest', timestamp: 7 });
    await put(here, 'out', { 'src-queue': 'out', 'dest-uri': there.url, 'dest-queue': 'over' });
    await put(here, 'back', {
      'src-uri': ['amqp://wrong:secret@' + there.url.split('@')[1]!, there.url],
      'src-queue': 'over',
      'dest-queue': 'back',
    });
    await eventually(() => statusOf(here, 'back')).toMatchObject({ state: 'running', forwarded: 1 });
    const propertiesOf = async (queue: string) => {
      const [delivery] = await here.broker.receive({
        channel: `amqp.default.${queue}` as ChannelName,
        max: 1,
        waitMs: 0,
        dispatchMode: { kind: 'auto' },
      });
      return decodeProperties(partsOf(delivery!.message)!.properties);
    };
    expect(await propertiesOf('back')).toEqual(await propertiesOf('original'));
    expect(here.logged.join()).toContain('ACCESS');
    expect(here.logged.join() + JSON.stringify(await get(here, 'definitions'))).not.toMatch(
      /secret|guest:guest/,
    );
  });

  it.each(['local', 'remote'])('hold what a %s destination cannot route or refuses', async (name) => {
    const target = name === 'local' ? here : there;
    const queue = `full-${name}`;
    await fill(here, name, 5);
    await put(here, name, {
      'src-queue': name,
      'dest-uri': name === 'local' ? 'amqp://' : there.url,
      'dest-exchange': 'amq.direct',
    });
    await eventually(() => statusOf(here, name)).toMatchObject({
      pending: 5,
      reason: expect.stringContaining('reached no queue'),
    });
    await call(target, 'PUT', `queues/%2F/${queue}`, {
      arguments: { 'x-max-length': 3, 'x-overflow': 'reject-publish' },
    });
    await call(target, 'POST', `bindings/%2F/e/amq.direct/q/${queue}`, { routing_key: name });
    await eventually(() => statusOf(here, name)).toMatchObject({
      forwarded: 3,
      reason: expect.stringContaining('is full'),
    });
    await eventually(() => depthOf(here, name)).toBe(2);
    await call(target, 'DELETE', `queues/%2F/${queue}/contents`);
    await eventually(() => depthOf(here, name)).toBe(0);
    expect(await depthOf(target, queue)).toBe(2);
  });

  it.each(['on-confirm', 'on-publish', 'no-ack'])(
    'move the length of a queue with %s, and delete themselves',
    async (mode) => {
      await fill(there, mode, 50);
      const value = { 'src-uri': there.url, 'src-queue': mode, 'dest-queue': mode, 'src-prefetch-count': 7 };
      expect(
        await put(here, mode, { ...value, 'ack-mode': mode, 'src-delete-after': 'queue-length' }),
      ).toMatchObject({ status: 201 });
      await eventually(() => statusOf(here, mode)).toBeUndefined();
      expect([await depthOf(there, mode), await depthOf(here, mode)]).toEqual([0, 50]);
    },
  );

  it('keep their password when a definition is written back, and delete the queue of their exchange', async () => {
    await put(here, 'copy', { 'src-uri': there.url, 'src-exchange': 'amq.fanout', 'dest-queue': 'copies' });
    const value = ((await get(here, 'parameters/shovel/%2F/copy')) as { value: Json }).value;
    expect(await put(here, 'copy', { ...value, 'src-prefetch-count': 5 })).toMatchObject({ status: 204 });
    await eventually(() => statusOf(here, 'copy')).toMatchObject({ state: 'running' });
    expect(await put(here, 'other', value)).toMatchObject({ status: 400 });
    expect(JSON.stringify(await get(there, 'queues'))).toContain('polymq-shovel-');
    await call(here, 'DELETE', 'parameters/shovel/%2F/copy');
    expect(JSON.stringify(await get(there, 'queues'))).not.toContain('polymq-shovel-');
  });

  it('obey the allow-list, and need an administrator', async () => {
    const server = await start({ shovelAllow: 'public' });
    onTestFinished(() => server.stop());
    const refusal = expect.stringContaining('not allowed by CONNECTORS_AMQP_SHOVEL_ALLOW');
    expect(await put(server, 'a', { 'src-queue': 'a', 'dest-uri': there.url })).toMatchObject({
      status: 400,
      body: { reason: refusal },
    });
    await put(server, 'a', { 'src-queue': 'a', 'dest-uri': `amqp://localhost:${there.port}` });
    await eventually(() => statusOf(server, 'a')).toMatchObject({ state: 'terminated', reason: refusal });
    await call(server, 'PUT', 'users/ann', { password: 'x', tags: 'monitoring,policymaker' });
    for (const [method, path] of [
      ['PUT', 'parameters/shovel/%2F/a'],
      ['DELETE', 'shovels/vhost/%2F/a/restart'],
    ] as const)
      expect(await call(server, method, path, {}, 'ann:x')).toMatchObject({ status: 401 });
  });

  it('check the certificate of an amqps broker', async () => {
    const [authority, folder] = [await TestAuthority.create(), temporaryFolder()];
    const { certificate: certData, key: keyData } = await authority.server();
    const config = { security: { certData, keyData }, connectors: { amqp: { tlsPort: 0 } } };
    const secure = await startServer({ connectors: ['amqp'], config, alone: true });
    onTestFinished(async () => {
      await call(here, 'DELETE', 'parameters/shovel/%2F/tls');
      await secure.stop();
      folder.remove();
    });
    const uri = `amqps://127.0.0.1:${secure.address('amqps').port}?server_name_indication=localhost`;
    await fill(here, 'tls', 1);
    await put(here, 'tls', { 'src-queue': 'tls', 'dest-uri': uri, 'dest-queue': 'tls' });
    await eventually(() => statusOf(here, 'tls')).toMatchObject({
      reason: expect.stringContaining('certificate'),
    });
    const { ca } = writePems(folder.path, { ca: authority.certificate });
    await put(here, 'tls', {
      'src-queue': 'tls',
      'dest-uri': `${uri}&cacertfile=${ca}`,
      'dest-queue': 'tls',
    });
    await eventually(() => statusOf(here, 'tls')).toMatchObject({ forwarded: 1 });

    // An IP address cannot be sent as the server's name, but the certificate must have it.
    const expecting = (address: string) =>
      put(here, 'tls', {
        'src-queue': 'tls',
        'dest-uri': `${uri.replace('localhost', address)}&cacertfile=${ca}`,
        'dest-queue': 'tls',
      });
    await expecting('127.0.0.2');
    await eventually(() => statusOf(here, 'tls')).toMatchObject({
      reason: expect.stringContaining("127.0.0.2 is not in the cert's list"),
    });
    await expecting('127.0.0.1');
    await eventually(() => statusOf(here, 'tls')).toMatchObject({ state: 'running' });
  });

  it('are resources of the admin API, with their problem and without their password', async () => {
    const running = await startServer({ connectors: ['amqp'] });
    onTestFinished(() => running.stop());
    const api = new AdminApi(running);
    const value = {
      'src-uri': 'amqp://',
      'src-queue': 'a',
      'dest-uri': `amqp://ann:secret@127.0.0.1:${there.port}`,
    };
    const { id } = await api.create('amqp-shovel', { name: 'shown', value });
    const shown = async () => JSON.stringify([await api.get('amqp-shovel', id), await api.topology()]);
    await eventually(shown).toContain("The AMQP shovel 'shown' waits");
    expect(await shown()).not.toContain('secret');
    await expect(api.create('amqp-shovel', { name: 'bad', value: {} })).rejects.toThrow('400 Invalid shovel');
    expect(await metricsOf(running)).toMatch(/^polymq_shovel_waiting{.*shown.*} 1$/m);
  });

  it('count each moved message once for their rate in the console', ONE_NODE, async () => {
    const own = await start();
    onTestFinished(() => own.stop());
    const counts = () => [...own.connector.takePublishCounts!()].filter(({ id }) => id === '%2F/rated');
    await fill(own, 'rated-from', 3);
    await put(own, 'rated', { 'src-queue': 'rated-from', 'dest-queue': 'rated-to' });
    await eventually(() => statusOf(own, 'rated')).toMatchObject({ forwarded: 3 });
    expect(counts()).toEqual([{ kind: 'amqp-shovel', id: '%2F/rated', count: 3 }]);
    expect(counts()).toEqual([]);
  });

  it('are imported after the queues of a definitions file', async () => {
    const value = {
      'src-uri': 'amqp://',
      'src-queue': 'typed',
      'dest-uri': 'amqp://',
      'dest-queue': 'imported',
    };
    const parameters = [{ vhost: '/', component: 'shovel', name: 'imported', value }];
    const queues = [{ vhost: '/', name: 'typed', durable: true, arguments: { 'x-queue-type': 'quorum' } }];
    expect(await call(here, 'POST', 'definitions', { parameters, queues })).toMatchObject({ status: 204 });
    await vi.waitUntil(async () => (await statusOf(here, 'imported'))?.['state'] === 'running', 30_000);
  });
});
