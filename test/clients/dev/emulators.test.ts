import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { connect } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { banner } from '../../../src/app/dev/banner.ts';
import { clientSetup } from '../../../src/app/dev/client-setup.ts';
import { projectDeclarations } from '../../../src/connectors/gcp/emulator/projects.ts';
import { folderWith, startDev, type DevBroker } from '../../support/broker/dev.ts';
import { freePort } from '../../support/harness/free-port.ts';

const SERVE = { POLYMQ_PROFILE: 'serve', POLYMQ_HOST: '127.0.0.1', STORE_ENGINE: 'memory' };

async function rest({ url }: DevBroker, method: string, path: string, body?: object): Promise<unknown> {
  const response = await fetch(url('gcp', `/v1/projects/${path}`), {
    method,
    body: body === undefined ? null : JSON.stringify(body),
  });
  expect(response.status, path).toBe(200);
  return response.json();
}

describe('PUBSUB_PROJECTn', () => {
  it('creates topics with pull and push subscriptions', async () => {
    const pushed: string[] = [];
    const endpoint = createServer((request, response) => {
      void text(request).then((body) => response.end(void pushed.push(`${request.url} ${body}`)));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void endpoint.close());
    await once(endpoint, 'listening');
    const { port } = endpoint.address() as AddressInfo;
    const dev = await startDev({
      PUBSUB_PROJECT1: `shop,lonely,orders:billing:mail+127.0.0.1|${port}/push`,
      PUBSUB_PROJECT2: 'other,lonely',
    });
    await rest(dev, 'GET', 'other/topics/lonely');
    await rest(dev, 'POST', 'shop/topics/orders:publish', { messages: [{ data: 'aGk=' }] });
    expect(await rest(dev, 'POST', 'shop/subscriptions/billing:pull', { maxMessages: 1 })).toMatchObject({
      receivedMessages: [{ message: { data: 'aGk=' } }],
    });
    await expect.poll(() => pushed[0], { timeout: 30_000 }).toMatch(/^\/push .*aGk=/);
  });

  it.each([
    'p,top:one+app|8080/x:two',
    'p,top:one+http|//app|8080/x:two',
    'p, top:one+http://app:8080/x:two,\n',
    'p,top;one|http://app:8080/x;two',
    'p,top>one@http://app:8080/x>two',
  ])('reads %j', (value) => {
    const topic = 'projects/p/topics/top';
    expect(projectDeclarations(value).map(({ definition }) => definition)).toEqual([
      { name: topic },
      { name: 'projects/p/subscriptions/one', topic, pushConfig: { pushEndpoint: 'http://app:8080/x' } },
      { name: 'projects/p/subscriptions/two', topic },
    ]);
  });

  it('fails the start for a name that Pub/Sub refuses', async () => {
    await expect(startDev({ PUBSUB_PROJECT1: 'shop,orders:x' })).rejects.toThrow(
      "(project shop, subscription 'x')",
    );
  });
});

describe("the Pub/Sub emulator's routes", () => {
  it.each(['false', 'true'])(
    'reset deletes all Pub/Sub resources and no others, with NAMESPACES_ENABLE=%s',
    async (enable) => {
      const dev = await startDev({
        PUBSUB_PROJECT1: 'shop,orders:billing',
        CONNECTORS_AWS_QUEUES: 'kept',
        NAMESPACES_ENABLE: enable,
      });
      const fill = async (): Promise<void> => {
        await rest(dev, 'PUT', 'shop/snapshots/before', {
          subscription: 'projects/shop/subscriptions/billing',
        });
        await rest(dev, 'POST', 'shop/schemas?schemaId=note', {
          type: 'AVRO',
          definition: '{"type":"record","name":"N","fields":[]}',
        });
      };
      await fill();
      await rest(dev, 'POST', 'shop/topics/orders:publish', { messages: [{ data: 'aGk=' }] });
      const reset = async (): Promise<string> =>
        (await fetch(dev.url('gcp', '/reset'), { method: 'POST' })).text();
      expect(await Promise.all([reset(), reset()])).toEqual(['Resetting...\n', 'Resetting...\n']);
      for (const list of ['topics', 'subscriptions', 'snapshots', 'schemas'])
        expect(await rest(dev, 'GET', `shop/${list}`)).toEqual({});
      expect(await (await fetch(dev.url('aws', '/?Action=ListQueues'))).text()).toContain('/kept');

      await rest(dev, 'PUT', 'shop/topics/orders', {});
      await rest(dev, 'PUT', 'shop/subscriptions/billing', { topic: 'projects/shop/topics/orders' });
      await fill();
      expect(
        await rest(dev, 'POST', 'shop/subscriptions/billing:pull', {
          maxMessages: 1,
          returnImmediately: true,
        }),
      ).toEqual({});
    },
  );

  it('shutdown stops the broker', async () => {
    const { url, running } = await startDev();
    expect(await (await fetch(url('gcp', '/shutdown'), { method: 'POST' })).text()).toBe(
      'Shutting down...\n',
    );
    await expect.poll(() => running.phase, { timeout: 30_000 }).toBe('stopped');
  });

  it.each([
    ['a page of another site', {}, { origin: 'https://site.example' }, 403],
    [
      'a broker with access rules',
      { AUTHORIZATION_ENABLE: 'true', AUTHORIZATION_POLICY_DATA: '[]' },
      {},
      403,
    ],
    ['serve', { ...SERVE, CONNECTORS_GCP_ENABLE: 'true' }, {}, 404],
  ])('are refused for %s', async (_, variables, headers, status) => {
    const dev = await startDev({ ...variables, CONNECTORS_PUB_SUB_TOPICS: 'orders' });
    for (const path of ['/reset', '/shutdown'])
      expect((await fetch(dev.url('gcp', path), { method: 'POST', headers })).status).toBe(status);
    expect(dev.running.broker.registry.get('gcp.topic', 'orders')).toBeDefined();
  });

  it('are served on the extra ports too', async () => {
    const port = await freePort();
    await startDev({ POLYMQ_HOST: '127.0.0.1', CONNECTORS_PUB_SUB_EXTRA_PORTS: String(port) });
    expect(await (await fetch(`http://127.0.0.1:${port}`)).text()).toBe('Ok\n');
  });
});

describe("RabbitMQ's variables", () => {
  const logIn = async ({ running }: DevBroker, login: string, vhost = ''): Promise<void> =>
    (await connect(`amqp://${login}@127.0.0.1:${running.address('amqp').port}/${vhost}`)).close();
  const vhosts = ({ url }: DevBroker, login: string): Promise<Response> =>
    fetch(url('amqp-management', '/api/vhosts'), { headers: { authorization: `Basic ${btoa(login)}` } });

  it('create the user and the virtual host, and other logins are refused', async () => {
    const dev = await startDev({
      RABBITMQ_DEFAULT_USER: 'app',
      RABBITMQ_DEFAULT_PASS: 'a=b,c',
      RABBITMQ_DEFAULT_VHOST: 'shop',
    });
    expect(await (await vhosts(dev, 'app:a=b,c')).json()).toContainEqual(
      expect.objectContaining({ name: 'shop' }),
    );
    await logIn(dev, 'app:a%3Db%2Cc', 'shop');
    for (const login of ['app:wrong', 'guest:guest']) {
      await expect(logIn(dev, login)).rejects.toThrow('ACCESS-REFUSED');
      expect((await vhosts(dev, login)).status).toBe(401);
    }
  });

  it('are part of AMQP_URL, which is printed unless it has a password', async () => {
    const open = await startDev({ RABBITMQ_DEFAULT_VHOST: 'a/b' });
    expect(banner(open.running, {}, 'linux')).toContain(
      `export AMQP_URL=amqp://localhost:${open.running.address('amqp').port}/a%2Fb\n`,
    );
    const { running } = await startDev({ RABBITMQ_DEFAULT_USER: 'app', RABBITMQ_DEFAULT_PASS: 'p@ss/word' });
    expect(banner(running, {})).not.toContain('AMQP_URL');
    await (await connect(clientSetup(running, {}).secrets['AMQP_URL'] ?? '')).close();
  });

  it('take guest for the half that is missing', async () => {
    const dev = await startDev({ RABBITMQ_DEFAULT_PASS: 'secret' });
    await logIn(dev, 'guest:secret');
    await expect(logIn(dev, 'guest:guest')).rejects.toThrow('ACCESS-REFUSED');
  });

  it('CONNECTORS_AMQP_DEFINITIONS loads a file in serve too', async () => {
    const queues = [{ name: 'jobs', vhost: '/', durable: true, auto_delete: false, arguments: {} }];
    const file = join(folderWith({ 'definitions.json': JSON.stringify({ queues }) }), 'definitions.json');
    const { running } = await startDev({
      ...SERVE,
      CONNECTORS_AMQP_ENABLE: 'true',
      CONNECTORS_AMQP_DEFINITIONS: file,
    });
    const connection = await connect(`amqp://127.0.0.1:${running.address('amqp').port}`);
    expect(await (await connection.createChannel()).checkQueue('jobs')).toMatchObject({ queue: 'jobs' });
    await connection.close();
  });
});

describe('the lines that Testcontainers waits for', () => {
  const lines = {
    kafka: 'Kafka Server started',
    amqp: 'Server startup complete',
    'service-bus': 'Emulator Service is Successfully Up!',
  };

  it("are printed only if their protocol's port is open", async () => {
    const { running } = await startDev();
    const all = running.addresses;
    const addresses = vi.spyOn(running, 'addresses', 'get');
    onTestFinished(() => addresses.mockRestore());
    for (const closed of [...Object.keys(lines), 'stomp']) {
      addresses.mockReturnValue(all.filter(({ name }) => name !== closed));
      for (const [name, line] of Object.entries(lines))
        expect(banner(running, {}).includes(line), `${name} without ${closed}`).toBe(name !== closed);
    }
  });
});
