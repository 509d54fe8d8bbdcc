import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline, type Duplex } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import { Kafka, logLevel, type SASLOptions } from 'kafkajs';
import { createWebSocketStream, WebSocket } from 'ws';
import type { RunningBroker } from '../../../src/app/start.ts';
import { amqpDriver } from '../../connector-rules/drivers/amqp.ts';
import { amqp10Driver } from '../../connector-rules/drivers/amqp10.ts';
import { snsDriver, sqsDriver } from '../../connector-rules/drivers/aws.ts';
import type { Driver, Target } from '../../connector-rules/drivers/driver.ts';
import { kafkaDriver } from '../../connector-rules/drivers/kafka.ts';
import { mqttDriver } from '../../connector-rules/drivers/mqtt.ts';
import { nativeDriver } from '../../connector-rules/drivers/native.ts';
import { pubSubDriver } from '../../connector-rules/drivers/pubsub.ts';
import { serviceBusDriver } from '../../connector-rules/drivers/service-bus.ts';
import { stompDriver } from '../../connector-rules/drivers/stomp.ts';
import { LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';

export type Person = Readonly<Record<'name' | 'password' | 'token' | 'signingKey', string>>;

/** One way to reach the broker: a listener, a dialect and a form of credentials. */
export interface Entrance {
  readonly name: string;
  /** The first of them that is bound counts. */
  readonly listeners: readonly string[];
  readonly shows: Exclude<keyof Person, 'name'>;
  /** Creates a resource of that name or sends to it. */
  readonly use: (target: Target, name: string) => Promise<unknown>;
}

const driven =
  (driver: Driver): Entrance['use'] =>
  async (target, name) => {
    const client = await driver.connect(target);
    try {
      await client.create(name);
      await client.send(name, 'hello', 'red');
    } finally {
      await Promise.allSettled([client.close()]);
    }
  };

function socketTo({ port, authority: ca }: Target): Duplex {
  return ca === undefined ? connect(port, '127.0.0.1') : connectTls({ port, host: '127.0.0.1', ca });
}

/** Carries a driver's connections over WebSockets. */
const tunnelled =
  (driver: Driver, path: string, protocol: string): Entrance['use'] =>
  async ({ port, authority: ca, login }, name) => {
    const url = `${ca === undefined ? 'ws' : 'wss'}://127.0.0.1:${port}${path}`;
    const relay = createServer((socket) =>
      pipeline(socket, createWebSocketStream(new WebSocket(url, protocol, { ca })), socket, () => undefined),
    );
    await once(relay.listen(0, '127.0.0.1'), 'listening');
    await driven(driver)({ port: (relay.address() as AddressInfo).port, login }, name).finally(() =>
      relay.close(),
    );
  };

const http =
  (scheme: 'Basic' | 'Bearer', route: string, body: object, type = 'application/json'): Entrance['use'] =>
  async (target, name) => {
    const { login } = target;
    const [method, path] = route.replace('NAME', name).split(' ');
    const shown = login && {
      authorization: `${scheme} ${scheme === 'Basic' ? btoa(`${login.user}:${login.token}`) : login.token}`,
    };
    const sent = request({
      method,
      path,
      headers: { 'content-type': type, ...shown },
      createConnection: () => socketTo(target),
    });
    const content = method === 'GET' ? '' : JSON.stringify(body).replace('NAME', name);
    const [answer] = (await once(sent.end(content), 'response')) as [IncomingMessage];
    const said = await text(answer);
    if (answer.statusCode! >= 300 || /"is_?error": ?true/i.test(said))
      throw new Error(`HTTP ${answer.statusCode} ${said}`);
  };

const kafkaWith =
  (mechanism: string): Entrance['use'] =>
  async ({ port, authority: ca, login }, topic) => {
    const sasl = {
      mechanism,
      username: login?.user,
      password: login?.token,
      oauthBearerProvider: async () => ({ value: login?.token }),
    };
    const admin = new Kafka({
      brokers: [`127.0.0.1:${port}`],
      logLevel: logLevel.NOTHING,
      retry: { retries: 0 },
      connectionTimeout: 60_000,
      ...(ca !== undefined && { ssl: { ca } }),
      ...(login && { sasl: sasl as SASLOptions }),
    }).admin();
    await admin
      .connect()
      .then(() => admin.createTopics({ topics: [{ topic }], waitForLeaders: false }))
      .finally(() => admin.disconnect());
  };

const kubeMq: Entrance['use'] = async ({ port, authority, login }, name) => {
  const client = await LinkClient.connect(port, {
    authority,
    ...(login && plainLogin(login.user, login.token)),
  });
  try {
    const outcome = JSON.stringify(await (await client.sender(`queues/${name}`)).send('hello'));
    if (!outcome.includes('accepted')) throw new Error(outcome);
  } finally {
    client.wire.stream.destroy();
  }
};

const AMQP = ['amqp', 'amqps'];
const KAFKA = ['kafka', 'kafka-tls'];
const SCHEMA = { schema: '"string"' };
const EVENT = { specversion: '1.0', id: '1', source: 'root', type: 't', subject: 'NAME', data: 'x' };

export const ENTRANCES: readonly Entrance[] = (
  [
    ['admin API', ['api'], 'token', http('Bearer', 'POST /api/v1/resources/native-queue', { name: 'NAME' })],
    [
      'admin API, Basic',
      ['api'],
      'password',
      http('Basic', 'POST /api/v1/resources/native-queue', { name: 'NAME' }),
    ],
    ['SQS', ['aws'], 'signingKey', driven(sqsDriver)],
    ['SNS', ['aws'], 'signingKey', driven(snsDriver)],
    ['Pub/Sub', ['gcp'], 'token', driven(pubSubDriver)],
    ['Pub/Sub REST', ['gcp'], 'token', http('Bearer', 'PUT /v1/projects/p/topics/NAME', {})],
    ['native gRPC', ['native-grpc'], 'token', driven(nativeDriver)],
    [
      'native REST',
      ['native-rest'],
      'token',
      http('Bearer', 'POST /queue/send', { ClientID: 'root', Channel: 'NAME', Body: 'eA==' }),
    ],
    [
      'CloudEvents',
      ['native-rest'],
      'token',
      http('Bearer', 'POST /ce/queue/send', EVENT, 'application/cloudevents+json'),
    ],
    ['AMQP', AMQP, 'password', driven(amqpDriver)],
    ['AMQP 1.0', AMQP, 'password', driven(amqp10Driver)],
    ["KubeMQ on AMQP's port", AMQP, 'password', kubeMq],
    ["KubeMQ's own AMQP port", ['native-amqp10'], 'password', kubeMq],
    ["Service Bus on AMQP's port", AMQP, 'signingKey', driven(serviceBusDriver)],
    ['AMQP WebSocket', ['amqp-websocket'], 'password', tunnelled(amqpDriver, '/', 'amqp')],
    [
      'AMQP management',
      ['amqp-management'],
      'password',
      http('Basic', 'PUT /api/queues/%2F/NAME', { durable: true }),
    ],
    ['STOMP', ['stomp', 'stomp-tls'], 'password', driven(stompDriver)],
    ['STOMP WebSocket', ['stomp-websocket'], 'password', tunnelled(stompDriver, '/ws', 'v12.stomp')],
    ['Kafka PLAIN', KAFKA, 'password', driven(kafkaDriver)],
    ['Kafka SCRAM-256', KAFKA, 'password', kafkaWith('scram-sha-256')],
    ['Kafka SCRAM-512', KAFKA, 'password', kafkaWith('scram-sha-512')],
    ['Kafka OAUTHBEARER', KAFKA, 'token', kafkaWith('oauthbearer')],
    [
      'schema registry',
      ['schema-registry'],
      'password',
      http('Basic', 'POST /subjects/NAME-value/versions', SCHEMA),
    ],
    [
      'schema registry, OAUTH',
      ['schema-registry'],
      'token',
      http('Bearer', 'POST /subjects/NAME/versions', SCHEMA),
    ],
    ['Service Bus', ['service-bus'], 'signingKey', driven(serviceBusDriver)],
    ['MQTT', ['mqtt', 'mqtts'], 'password', driven(mqttDriver)],
    ['MQTT WebSocket', ['mqtt-ws'], 'password', tunnelled(mqttDriver, '/mqtt', 'mqtt')],
  ] as const
).map(([name, listeners, shows, use]) => ({ name, listeners, shows, use }));

/** One route of the admin port, such as `GET /metrics`. */
export function adminRoute(route: string): Entrance {
  return { name: route, listeners: ['api'], shows: 'token', use: http('Bearer', route, {}) };
}

const REFUSAL =
  /HTTP 40[13]|unauthenticated|authori[sz]ed|denied|access.refused|SASL|Bad (User|CONNECT)|signature|security token|Closed connection/i;

/** 'in', 'refused', or the text of any other error. */
export async function attempt(...given: Parameters<typeof answerTo>): Promise<string> {
  const said = await answerTo(...given);
  return REFUSAL.test(said) ? 'refused' : said;
}

/** 'in', or the text of the error. */
export async function answerTo(
  running: Pick<RunningBroker, 'addresses'>,
  { listeners, shows, use }: Entrance,
  person: Person | undefined,
  authority?: string,
): Promise<string> {
  const { port } = running.addresses.find(({ name }) => listeners.includes(name))!;
  try {
    await use(
      { port, authority, login: person && { user: person.name, token: person[shows] } },
      `q${randomUUID().slice(0, 8)}`,
    );
    return 'in';
  } catch (error) {
    return [error, ...((error as { errors?: unknown[] }).errors ?? [])].map(String).join(' ');
  }
}
