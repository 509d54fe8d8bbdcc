// Whom the broker calls, for every feature whose endpoint a client or an imported file chooses.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { valueAt } from '../../../src/app/serving/connectors.ts';
import { SETTINGS } from '../../../src/app/settings.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { OutgoingHttp, type PostOutcome } from '../../../src/transport/outgoing/http-client.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { clientsAt, startReceiver } from '../eventbridge/rig.ts';

const ALLOW_LISTS = SETTINGS.filter(({ key }) => key.endsWith('Allow'));
const HTTP_CALLERS = ['destination', 'function', 'push', 'subscription', 'trigger'];
const PROJECT = 'projects/local';
const USERS = [{ name: 'admin', admin: true }];

it.each<[string, ConfigOverrides, string, string?]>([
  ['by default', {}, 'public,private,loopback'],
  ['on ::1', { host: '::1' }, 'public,private,loopback'],
  ['on all addresses', { host: '0.0.0.0', authentication: { enable: false } }, 'public,private'],
  ['with logins', { authentication: { users: USERS } }, 'public,private'],
  ['in dev', { profile: 'dev' }, 'loopback,private', 'loopback'],
  ['in the dev image', { profile: 'dev', host: '0.0.0.0' }, 'loopback,private', 'loopback'],
])('has these allow-lists %s', (_, overrides, forHttp, forShovels = forHttp) => {
  const config = configFrom(overrides);
  expect(Object.fromEntries(ALLOW_LISTS.map(({ key, path }) => [key, valueAt(config, path)]))).toEqual({
    'connectors.aws.webhookAllow': forHttp,
    'connectors.pubSub.pushAllow': forHttp,
    'connectors.amqp.shovelAllow': forShovels,
  });
});

/** A broker that declares one endpoint for each of `HTTP_CALLERS`, at `/NAME` of the origin. */
async function startCalling(origin: string, allow: string, folder: string, apiPort = 0) {
  const auth = { apiKey: { name: 'x-key', value: 'hush' } };
  const retry = { maximumRetryAttempts: 0 };
  const targets = [
    { apiDestination: 'crm', retry },
    { function: 'f', retry },
  ];
  const running = await startServer({
    alone: true,
    folder,
    connectors: ['aws', 'gcp'],
    config: {
      api: { port: apiPort },
      testApi: { enable: true },
      functions: [{ name: 'f', url: `${origin}/function` }],
      triggers: [{ queue: 'jobs', url: `${origin}/trigger` }],
      connectors: {
        aws: {
          webhookAllow: allow,
          queues: ['jobs'],
          topics: [{ name: 'news', subscriptions: [{ url: `${origin}/subscription` }] }],
          apiDestinations: [{ name: 'crm', url: `${origin}/destination`, auth }],
          buses: [{ name: 'shop', rules: [{ name: 'all', pattern: { source: ['shop'] }, targets }] }],
        },
        pubSub: {
          pushAllow: allow,
          pushAllowHttp: true,
          topics: [`${PROJECT}/topics/news`, `${PROJECT}/topics/dead`],
          subscriptions: [
            {
              name: `${PROJECT}/subscriptions/push`,
              topic: `${PROJECT}/topics/news`,
              pushConfig: { pushEndpoint: `${origin}/push` },
              // This topic has no subscription, so it would lose the message.
              deadLetterPolicy: { deadLetterTopic: `${PROJECT}/topics/dead`, maxDeliveryAttempts: 5 },
            },
          ],
        },
      },
    },
  });
  onTestFinished(() => running.stop(0));
  return running;
}

async function post(url: string, body: object): Promise<void> {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) });
  expect(response.ok, await response.text()).toBe(true);
}

const advance = (running: RunningBroker, minutes: number): Promise<void> =>
  post(`${urlOf(running, 'api')}/api/v1/test/clock`, { advanceMs: minutes * 60_000 });

/** The subscription's confirmation waits already. */
async function sendToAll(running: RunningBroker): Promise<void> {
  const aws = clientsAt(running.address('aws').port);
  onTestFinished(() => aws.close());
  await aws.put('shop');
  const { QueueUrl } = await aws.sqs.getQueueUrl({ QueueName: 'jobs' });
  await aws.sqs.sendMessage({ QueueUrl, MessageBody: 'm' });
  await post(`${urlOf(running, 'gcp')}/v1/${PROJECT}/topics/news:publish`, { messages: [{ data: 'bQ==' }] });
}

/** Gives each caller the time to use up its attempts, and expects that each was refused for this reason. */
async function expectRefusals(running: RunningBroker, reason: string): Promise<void> {
  const posts = vi.spyOn(OutgoingHttp.prototype, 'post').mock;
  await sendToAll(running);
  for (let round = 0; round < 8; round++) await advance(running, 2);
  const callers = (): string[] => [...new Set(posts.calls.map(([{ url }]) => url.pathname.slice(1)))].sort();
  await expect.poll(callers).toEqual(HTTP_CALLERS);
  for (const outcome of await Promise.all(posts.results.map(({ value }) => value as Promise<PostOutcome>)))
    expect(outcome).toMatchObject({ allowed: false, reason: expect.stringContaining(reason) });
}

describe('the messages for declared endpoints', { timeout: 60_000 }, () => {
  /** Starts the broker again, with the receiver on the endpoints' port, and expects every message. */
  async function expectDeliveries(origin: string, folder: string, port: number): Promise<void> {
    const receiver = await startReceiver();
    onTestFinished(() => receiver.close());
    await forward(port, Number(new URL(receiver.url).port));
    await advance(await startCalling(origin, 'loopback', folder), 20);
    const paths = (): string[] => [...new Set(receiver.requests.map(({ url }) => url.slice(1)))].sort();
    await expect.poll(paths).toEqual(HTTP_CALLERS);
  }

  it.each(['127.0.0.1', 'localhost'])('wait while the list refuses %s', async (host) => {
    const [folder, port] = [folderWith({}), await freePort()];
    const running = await startCalling(`http://${host}:${port}`, 'public,private', folder);
    await expectRefusals(running, 'the host is not allowed by');
    await running.stop();
    await expectDeliveries(`http://${host}:${port}`, folder, port);
  });

  it.each(['127.0.0.1', 'localhost', '[::ffff:127.0.0.1]', '0.0.0.0'])(
    "wait while %s is the broker's own port, whatever the list says",
    async (host) => {
      const port = await freePort();
      const running = await startCalling(
        `http://${host}:${port}`,
        '*,localhost,0.0.0.0',
        folderWith({}),
        port,
      );
      await expectRefusals(running, 'the broker does not call its own ports');
    },
  );

  it('wait while a proxy leads back to the broker', async () => {
    const [folder, port, apiPort] = [folderWith({}), await freePort(), await freePort()];
    const closeProxy = await forward(port, apiPort);
    const running = await startCalling(`http://127.0.0.1:${port}`, 'loopback', folder, apiPort);
    await expectRefusals(running, 'the broker does not call its own ports');
    await running.stop();
    closeProxy();
    await expectDeliveries(`http://127.0.0.1:${port}`, folder, port);
  });
});

/** A TCP proxy, such as a container's published port. Returns the function that closes it. */
async function forward(from: number, to: number): Promise<() => void> {
  const proxy = createServer((socket) => pipeline(socket, connect(to, '127.0.0.1'), socket, () => undefined));
  await once(proxy.listen(from, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return () => void proxy.close();
}

it("refuses a client's endpoint on any of the broker's ports", async () => {
  const running = await startServer({ alone: true, config: { connectors: { aws: { webhookAllow: '*' } } } });
  onTestFinished(() => running.stop(0));
  const aws = clientsAt(running.address('aws').port);
  onTestFinished(() => aws.close());
  const { TopicArn } = await aws.sns.createTopic({ Name: 'news' });
  for (const { name, port } of running.addresses) {
    const Endpoint = `http://127.0.0.1:${port}/`;
    await expect(aws.sns.subscribe({ TopicArn, Protocol: 'http', Endpoint })).rejects.toThrow(
      'its own ports',
    );
    await expect(aws.destination(name, Endpoint)).rejects.toThrow('its own ports');
  }
});

it('keeps a declared shovel whose address is refused, and runs one between local virtual hosts', async () => {
  const target = createServer((socket) => socket.destroy());
  await once(target.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void target.close());
  const shovel = (name: string, uri: string) => ({
    component: 'shovel',
    vhost: '/',
    name,
    value: { 'src-uri': 'amqp://', 'src-queue': name, 'dest-uri': uri, 'dest-queue': 'in' },
  });
  const definitions = {
    vhosts: [{ name: '/' }, { name: 'other' }],
    queues: ['far', 'near'].map((name) => ({ name, vhost: '/', durable: true })),
    parameters: [
      shovel('far', `amqp://127.0.0.1:${(target.address() as AddressInfo).port}`),
      shovel('near', 'amqp:///other'),
    ],
  };
  const definitionsFile = join(folderWith({ 'all.json': JSON.stringify(definitions) }), 'all.json');
  const amqp = { shovelAllow: 'public,private', definitionsFile, managementEnable: true, managementPort: 0 };
  const running = await startServer({ alone: true, connectors: ['amqp'], config: { connectors: { amqp } } });
  onTestFinished(() => running.stop(0));
  const channels = ['amqp.default.far', 'amqp.default.near', 'amqp.other.in'].map((name) =>
    channelName(name),
  );
  await running.broker.send(
    channels.slice(0, 2).map((channel) => ({ channel, id: channel, body: Buffer.from('m') })),
    { form: 'send' },
  );
  await expect.poll(() => channels.map((one) => running.broker.queueStats(one)?.ready)).toEqual([1, 0, 1]);
  const headers = { authorization: `Basic ${btoa('guest:guest')}` };
  const statuses = async (): Promise<string> =>
    (await fetch(`${urlOf(running, 'amqp-management')}/api/shovels`, { headers })).text();
  await expect.poll(statuses).toContain('not allowed by CONNECTORS_AMQP_SHOVEL_ALLOW');
});
