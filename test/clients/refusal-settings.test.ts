import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { connect as connectAmqp, type Channel } from 'amqplib';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { silentLog, type Log } from '../../src/base/log.ts';
import { TestAuthority } from '../support/harness/certificates.ts';
import { NativeClient } from '../support/protocol-helpers/native-client.ts';
import { RawAmqp } from '../support/protocol-helpers/raw-amqp.ts';
import { startServer, urlOf, type ConnectorName, type ServerOptions } from '../support/broker/server.ts';
import { connectClients, topicName } from './gcp/clients.ts';
import { freePort } from '../support/harness/free-port.ts';

/** Whenever a setting causes a refusal, the answer or a log line names that setting. */

interface Refusal {
  readonly setting: string;
  readonly connector: ConnectorName;
  readonly config: NonNullable<ServerOptions['config']>;
  /** Does what is refused. Returns or throws the answer. */
  readonly provoke: (server: RunningBroker) => Promise<unknown>;
}

const WAIT_MS = 60_000;
const MIB = 1024 * 1024;
const TOPIC = 'projects/p/topics/top';

async function http(url: string, method: string, body?: object): Promise<string> {
  return (await fetch(url, { method, body: body === undefined ? null : JSON.stringify(body) })).text();
}

const pubSub = (server: RunningBroker, method: string, path: string, body?: object) =>
  http(`${urlOf(server, 'gcp')}/v1/projects/p/${path}`, method, body);

/** Creates a topic with the subscription `sub`, and publishes `bytes` bytes. Returns both answers. */
async function subscribeAndPublish(server: RunningBroker, subscription: object, bytes = 1): Promise<string> {
  await pubSub(server, 'PUT', 'topics/top');
  const created = await pubSub(server, 'PUT', 'subscriptions/sub', { topic: TOPIC, ...subscription });
  const messages = [{ data: Buffer.alloc(bytes).toString('base64') }];
  return created + (await pubSub(server, 'POST', 'topics/top:publish', { messages }));
}

async function aws(server: RunningBroker, parameters: Record<string, string>): Promise<string> {
  return (
    await fetch(urlOf(server, 'aws'), { method: 'POST', body: new URLSearchParams(parameters) })
  ).text();
}

/** Creates an SQS queue and returns its URL. */
async function sqsQueue(server: RunningBroker): Promise<string> {
  return (
    /<QueueUrl>(.*)<\/QueueUrl>/.exec(await aws(server, { Action: 'CreateQueue', QueueName: 'q' }))?.[1] ?? ''
  );
}

/** Subscribes a port on which nothing listens, under the given host name, to a new SNS topic. */
async function snsSubscribe(server: RunningBroker, host: string): Promise<string> {
  const TopicArn =
    /<TopicArn>(.*)<\/TopicArn>/.exec(await aws(server, { Action: 'CreateTopic', Name: 't' }))?.[1] ?? '';
  return aws(server, {
    Action: 'Subscribe',
    TopicArn,
    Protocol: 'http',
    Endpoint: `http://${host}:${await freePort()}/`,
  });
}

async function amqp(
  server: RunningBroker,
  work: (channel: Channel) => Promise<unknown>,
  path = '',
): Promise<unknown> {
  const connection = await connectAmqp(`amqp://127.0.0.1:${server.address('amqp').port}${path}`);
  connection.on('error', () => undefined);
  try {
    return await work((await connection.createChannel()).on('error', () => undefined));
  } finally {
    await connection.close().catch(() => undefined);
  }
}

async function tune(server: RunningBroker, limits: { channelMax: number; frameMax: number }): Promise<void> {
  (await RawAmqp.open(server.address('amqp').port, limits)).socket.destroy();
}

/** Opens two connections, and waits until the server closes one. */
async function twoConnections(server: RunningBroker, listener: string, greeting = ''): Promise<void> {
  const sockets = [1, 2].map(() =>
    connectTcp(server.address(listener).port, '127.0.0.1')
      .on('error', () => undefined)
      .resume(),
  );
  for (const socket of sockets) socket.write(greeting);
  await Promise.race(sockets.map((socket) => once(socket, 'close')));
  for (const socket of sockets) socket.destroy();
}

async function nativeSend(server: RunningBroker, bytes: number, token?: string): Promise<unknown> {
  const client = new NativeClient(
    `127.0.0.1:${server.address('native-grpc').port}`,
    'client',
    token === undefined ? {} : { token },
  );
  return client.send({ Channel: 'q', Body: Buffer.alloc(bytes) }).finally(() => client.close());
}

const forPubSub = (name: string, pubSub: object, provoke: Refusal['provoke']): Refusal => ({
  setting: `CONNECTORS_PUB_SUB_${name}`,
  connector: 'gcp',
  config: { connectors: { pubSub } },
  provoke,
});
const forAws = (name: string, aws: object, provoke: Refusal['provoke']): Refusal => ({
  setting: `CONNECTORS_AWS_${name}`,
  connector: 'aws',
  config: { connectors: { aws } },
  provoke,
});
const forAmqp = (name: string, amqp: object, provoke: Refusal['provoke']): Refusal => ({
  setting: `CONNECTORS_AMQP_${name}`,
  connector: 'amqp',
  config: { connectors: { amqp } },
  provoke,
});
const forNative = (setting: string, config: Refusal['config'], provoke: Refusal['provoke']): Refusal => ({
  setting,
  connector: 'native',
  config,
  provoke,
});

const authority = await TestAuthority.create();
const { certificate: certData, key: keyData } = await authority.server();
const authentication = { enable: true, jwtConfig: { key: 'a key that only this test uses, 32+ bytes' } };

const REFUSALS: readonly Refusal[] = [
  forPubSub('PUSH_ALLOW_HTTP', {}, (server) =>
    subscribeAndPublish(server, { pushConfig: { pushEndpoint: 'http://push.invalid/' } }),
  ),
  forPubSub('PUSH_ALLOW', { pushAllow: 'public' }, async (server) =>
    subscribeAndPublish(server, { pushConfig: { pushEndpoint: `http://127.0.0.1:${await freePort()}/` } }),
  ),
  forPubSub('MAX_MESSAGE_BYTES', { maxMessageBytes: 100 }, (server) => subscribeAndPublish(server, {}, 200)),
  forPubSub('MAX_MESSAGE_BYTES', { maxMessageBytes: 100 }, (server) =>
    subscribeAndPublish(server, {}, 3 * MIB),
  ),
  forPubSub('MAX_MESSAGE_BYTES', { maxMessageBytes: 100 }, (server) => {
    const clients = connectClients(server.address('gcp').port);
    const request = { topic: topicName('top'), messages: [{ data: Buffer.alloc(3 * MIB) }] };
    return clients.publisher.publish(request, { retry: { retryCodes: [] } }).finally(() => clients.close());
  }),
  forPubSub('MAX_INFLIGHT_PER_SUBSCRIPTION', { maxInflightPerSubscription: 1 }, async (server) => {
    await subscribeAndPublish(server, {});
    for (let i = 0; i < 2; i++) await pubSub(server, 'POST', 'subscriptions/sub:pull', { maxMessages: 1 });
  }),
  forPubSub('TRANSFORMS', { transforms: false }, (server) =>
    subscribeAndPublish(server, { messageTransforms: [{ javascriptUdf: { functionName: 'f', code: '' } }] }),
  ),
  forAws('CREDENTIALS', { credentials: [{ accessKeyId: 'id', secretAccessKey: 'secret' }] }, sqsQueue),
  forAws('WEBHOOK_ALLOW', { webhookAllow: 'public' }, (server) => snsSubscribe(server, '127.0.0.1')),
  forAws('WEBHOOK_ALLOW', { webhookAllow: 'public' }, (server) => snsSubscribe(server, 'localhost')),
  forAws('RECREATE_WAIT_SECONDS', { recreateWaitSeconds: 3600 }, async (server) => {
    await aws(server, { Action: 'DeleteQueue', QueueUrl: await sqsQueue(server) });
    return sqsQueue(server);
  }),
  forAws('IN_FLIGHT_MAX', { inFlightMax: 1 }, async (server) => {
    const QueueUrl = await sqsQueue(server);
    await aws(server, { Action: 'SendMessage', QueueUrl, MessageBody: 'x' });
    await aws(server, { Action: 'ReceiveMessage', QueueUrl, VisibilityTimeout: '3600' });
    return aws(server, { Action: 'ReceiveMessage', QueueUrl });
  }),
  forAws('BODY_BYTES_MAX', { bodyBytesMax: MIB }, (server) =>
    aws(server, { Action: 'SendMessage', MessageBody: 'x'.repeat(MIB) }),
  ),
  forAws('CONNECTIONS_MAX', { connectionsMax: 1 }, (server) => twoConnections(server, 'aws')),
  forAmqp('STRICT_NAMES', {}, (server) => amqp(server, (channel) => channel.assertQueue('a:b'))),
  forAmqp('STRICT_NAMES', {}, (server) => amqp(server, (channel) => channel.assertQueue('q'.repeat(250)))),
  forAmqp('STRICT_NAMES', {}, (server) => amqp(server, (channel) => channel.assertQueue('q'), '/a%20b')),
  forAmqp('DEFAULT_VHOST', {}, (server) => amqp(server, (channel) => channel.assertQueue('q'), '/default')),
  forAmqp('USERS', { users: [{ name: 'user', password: 'secret' }] }, (server) =>
    amqp(server, (channel) => channel.assertQueue('q')),
  ),
  forAmqp('MAX_CONNECTIONS', { maxConnections: 1 }, (server) =>
    twoConnections(server, 'amqp', 'AMQP\x00\x00\x09\x01'),
  ),
  forAmqp('MAX_MESSAGE_SIZE', { maxMessageSize: 10 }, (server) =>
    amqp(server, (channel) => {
      channel.sendToQueue('q', Buffer.alloc(11));
      return once(channel, 'close');
    }),
  ),
  forAmqp('CONSUMER_TIMEOUT_MS', { consumerTimeoutMs: 1 }, (server) =>
    amqp(server, async (channel) => {
      await channel.assertQueue('q');
      channel.sendToQueue('q', Buffer.from('x'));
      await new Promise(
        (resolve) =>
          void channel.on('close', resolve).consume('q', (message) => message === null && resolve(message)),
      );
    }),
  ),
  forAmqp('CHANNEL_MAX', { channelMax: 1 }, (server) => tune(server, { channelMax: 2, frameMax: 8192 })),
  forAmqp('MAX_FRAME_SIZE', { maxFrameSize: 8192 }, (server) =>
    tune(server, { channelMax: 1, frameMax: 8193 }),
  ),
  forAmqp('RABBITMQ4_STRICT', { rabbitmq4Strict: true }, (server) =>
    tune(server, { channelMax: 1, frameMax: 4096 }),
  ),
  forNative('GRPC_BODY_LIMIT', { grpc: { bodyLimit: 1024 } }, (server) => nativeSend(server, 2 * MIB)),
  forNative('REST_BODY_LIMIT', { rest: { bodyLimit: 1024 } }, (server) =>
    http(`${urlOf(server, 'native-rest')}/queue/send`, 'POST', { Body: 'x'.repeat(2048) }),
  ),
  forNative('STORE_MIN_FREE_BYTES', { store: { engine: 'disk', minFreeBytes: 2 ** 52 } }, (server) =>
    nativeSend(server, 1),
  ),
  forNative('AUTHENTICATION_ENABLE', { authentication }, (server) => nativeSend(server, 1)),
  forNative('AUTHENTICATION_JWT_CONFIG_KEY', { authentication }, (server) =>
    nativeSend(server, 1, 'not a token'),
  ),
  forNative('AUTHORIZATION_POLICY_DATA', { authorization: { enable: true, policyData: '[]' } }, (server) =>
    nativeSend(server, 1),
  ),
  forNative('SECURITY_ALLOW_PLAIN', { security: { certData, keyData } }, (server) =>
    fetch(urlOf(server, 'native-rest')),
  ),
  forNative(
    'SECURITY_CLIENT_CERT',
    { security: { certData, keyData, caData: authority.certificate } },
    (server) =>
      once(
        connectTls({
          host: '127.0.0.1',
          servername: 'localhost',
          port: server.address('native-rest').port,
          ca: authority.certificate,
        }).resume(),
        'close',
      ),
  ),
];

it.each(REFUSALS)('names $setting (%#)', async ({ setting, connector, config, provoke }) => {
  const said: string[] = [];
  const log: Log = {
    ...silentLog,
    warn: (message, fields) => void said.push(`${message} ${JSON.stringify(fields)}`),
    child: () => log,
  };
  const server = await startServer({
    connectors: [connector],
    config: { store: { engine: 'memory' }, ...config },
    log,
    alone: true,
  });
  onTestFinished(() => server.stop());
  // Warnings at the start name settings too.
  said.length = 0;
  said.push(JSON.stringify(await provoke(server).catch(String)));
  await vi.waitFor(() => expect(said.join('\n')).toMatch(new RegExp(`\\b${setting}\\b`)), {
    timeout: WAIT_MS,
  });
});
