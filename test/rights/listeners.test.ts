/* A denial that names a host, on every listener. Under `npm run test:cluster`, the connections and calls are forwarded between nodes. */
import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../src/app/start.ts';
import { attempt, ENTRANCES, type Person } from '../clients/security/entrances.ts';
import { startServer, urlOf } from '../support/broker/server.ts';
import { logInWithPlain } from '../support/protocol-helpers/kafka-logins.ts';
import { KafkaWireClient } from '../support/protocol-helpers/kafka-wire.ts';
import { freePort } from '../support/harness/free-port.ts';
import { applyAclsToAllChannels, denials, OTHER_NETWORK, OWN_NETWORK } from './denied-hosts.ts';

const password = 'the-password';
const everything = ['q*', 'sqs.*', 'sns.*', 'gcp.*', 'amqp', 'amqp.*', 'kafka.*', 'servicebus.*', 'mqtt.*'];
const rights = { read: everything, write: everything, manage: everything };
const personOf = (name: string): Person => ({
  name,
  password,
  signingKey: password,
  token: `${name}~${password}`,
});
let server: RunningBroker;

/** Resolves with the status. */
async function call(listener: string, user: string, line: string, body: object): Promise<number> {
  const [method = '', path = ''] = line.split(' ');
  const headers = {
    authorization: `Basic ${btoa(`${user}:${password}`)}`,
    'content-type': 'application/json',
  };
  const answer = await fetch(urlOf(server, listener) + path, { method, headers, body: JSON.stringify(body) });
  await answer.text();
  return answer.status;
}

beforeAll(async () => {
  const users = [
    { name: 'root', password, admin: true },
    ...['denied', 'elsewhere'].map((name) => ({ name, password, ...rights })),
  ];
  server = await startServer({
    config: {
      authentication: { enable: true, users },
      connectors: {
        amqp: { managementEnable: true, managementPort: 0, webSocketEnable: true, webSocketPort: 0 },
        kafka: { schemaRegistryPort: 0 },
        stomp: { enable: true },
        // With 0, it would equal AMQP's port, and stay closed.
        amqp10: { enable: true, port: await freePort() },
      },
    },
  });
  const root = await KafkaWireClient.connect(server.address('kafka').port);
  await logInWithPlain(root, 'root', password);
  const creations = [...denials('denied', OWN_NETWORK, 'q'), ...denials('elsewhere', OTHER_NETWORK, 'q')];
  const { results } = await root.call('CreateAcls', 3, { creations });
  expect(results.filter(({ errorCode }) => errorCode !== 0)).toEqual([]);
  await root.close();
});
afterAll(() => server.stop(0));

it('has an entrance for every listener', () => {
  const known = ENTRANCES.flatMap(({ listeners }) => listeners);
  expect(server.addresses.filter(({ name }) => !known.includes(name))).toEqual([]);
});

it.each(ENTRANCES)('$name applies a denial to its own host only', async (entrance) => {
  applyAclsToAllChannels(/\bq[\da-f]{8}/);
  expect(await attempt(server, entrance, personOf('denied'))).toBe('refused');
  expect(await attempt(server, entrance, personOf('elsewhere'))).toBe('in');
});

describe('a topic with an alias', () => {
  beforeAll(async () => {
    for (const name of ['quotes', 'open'])
      await call('api', 'root', 'POST /api/v1/resources/kafka-topic', { name });
    await call('api', 'root', 'POST /api/v1/aliases', {
      alias: 'amqp.default.feed',
      channel: 'kafka.quotes',
    });
    const connection = await connect(`amqp://root:${password}@127.0.0.1:${server.address('amqp').port}`);
    const channel = await connection.createChannel();
    await channel.assertQueue('feed', { arguments: { 'x-queue-type': 'stream' } });
    await channel.assertQueue('other');
    await connection.close();
  });

  const shovel = (ends: object) => ({ 'src-uri': 'amqp://', 'dest-uri': 'amqp://', ...ends });
  const fromTopic = shovel({ 'src-queue': 'feed', 'dest-queue': 'other' });
  const toTopic = shovel({ 'src-queue': 'other', 'dest-queue': 'feed' });
  const byKey = shovel({ 'src-queue': 'other', 'dest-exchange': '', 'dest-exchange-key': 'feed' });
  const publish = { routing_key: 'feed', payload: 'x', payload_encoding: 'string', properties: {} };

  // Routes and shovels run without a host, so they are checked when they are set up.
  it.each<[string, string, string, object]>([
    ['a publish', 'amqp-management', 'POST /api/exchanges/%2F/amq.default/publish', publish],
    [
      'a binding',
      'api',
      'POST /api/v1/resources/amqp-binding',
      { source: 'amq.direct', destination: 'feed' },
    ],
    [
      'a route from it',
      'api',
      'POST /api/v1/resources/route',
      { from: 'kafka.quotes', to: 'amqp.default.other', paused: true },
    ],
    ['a route to it', 'api', 'POST /api/v1/resources/route', { from: 'kafka.open', to: 'kafka.quotes' }],
    ['a shovel from it', 'amqp-management', 'PUT /api/parameters/shovel/%2F/a', { value: fromTopic }],
    [
      'a shovel to it',
      'api',
      'POST /api/v1/resources/amqp-shovel',
      { name: 'b', vhost: '/', value: toTopic },
    ],
    ['a shovel to its key', 'amqp-management', 'PUT /api/parameters/shovel/%2F/c', { value: byKey }],
  ])('refuses %s for a denied host only', async (_name, listener, line, body) => {
    expect([400, 401, 403]).toContain(await call(listener, 'denied', line, body));
    expect(await call(listener, 'elsewhere', line, body)).toBeLessThan(300);
  });
});
