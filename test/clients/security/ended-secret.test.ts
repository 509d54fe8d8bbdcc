// A call that waits, or a stream, must get no message once the secret that began it has ended.
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import type { Client, Protocol } from '../../support/uniform-clients/client.ts';
import { PROTOCOLS } from '../../support/uniform-clients/index.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import { AUTHENTICATION, SOON, User } from '../teams/teams.ts';

const server = useServer({
  config: {
    authentication: AUTHENTICATION,
    testApi: { enable: true },
    trace: { enable: true },
    connectors: { stomp: { enable: true, port: 0 } },
  },
});
const root = new User(server);
const ROOT = { password: 'root-secret', token: 'root~root-secret', signingKey: 'root-secret' };
const WAIT_MS = 20_000;
const BODY = 'after-the-end';
let users = 0;

async function connect(protocol: Protocol, user: string, secret: typeof ROOT): Promise<Client> {
  const client = await protocol.connect({
    port: (listener) => server().address(listener).port,
    login: { user, token: secret.password, bearer: secret.token, signingKey: secret.signingKey },
  });
  onTestFinished(() => client.cut());
  return client;
}

/** Begins a wait as a new user, at a queue of the same name. Then it ends that user's secret, sends a message, and returns what the wait got. */
async function outcomeOf(
  protocol: Protocol,
  wait: (user: string, secret: typeof ROOT) => Promise<unknown>,
): Promise<string> {
  const user = `user${++users}`;
  const { secret } = await root.api<Json<'UserWithSecret'>>('POST users', { name: user, admin: true });
  const sender = await connect(protocol, 'root', ROOT);
  await sender.create(user);
  const outcome = wait(user, secret!).then(
    (got) => JSON.stringify(got),
    (error: unknown) => `failed: ${String(error)}`,
  );
  const channel = channelName(protocol.channelOf(user));
  const hasBegun = async (): Promise<boolean> => {
    const { waiters = 0, consumers = 0 } = server().broker.queueStats(channel) ?? {};
    if (!protocol.guarantees.isLog && protocol !== testApi && protocol !== mqtt)
      return waiters + consumers > 0;
    return (await root.api<Json<'AuditList'>>(`GET audit?type=login&search=${user}`)).entries.length > 0;
  };
  await expect.poll(hasBegun, SOON).toBe(true);
  await root.api(`POST users/${user}/rotate`, { overlapSeconds: 0 });
  await sender.send(user, [{ body: BODY, key: 'k', id: 'i' }]);
  return outcome;
}

/** The native protocol, with a wait that is no receiver of its queue. */
const testApi = { ...native };

describe('a secret that ends', { timeout: 60_000 }, () => {
  it.each(PROTOCOLS.map((one) => [one.name, one] as const))('ends a consumer of %s', async (_, protocol) => {
    const outcome = await outcomeOf(protocol, async (user, secret) => {
      const consumer = await (await connect(protocol, user, secret)).consume(user);
      return (await consumer.take(1, WAIT_MS)).map(({ body }) => body.toString());
    });
    expect(outcome).toMatch(/^failed/);
  });

  it.each<[string, Protocol, string, string, object?]>([
    ["Pub/Sub's REST pull", pubSub, 'gcp', `/v1/${subscriptionOf('NAME')}:pull`, { maxMessages: 1 }],
    [
      'the native REST receive',
      native,
      'native-rest',
      '/queue/receive',
      { ClientID: 'c', Channel: 'CHANNEL', MaxNumberOfMessages: 1, WaitTimeSeconds: 20 },
    ],
    ["the admin API's receive", native, 'api', '/api/v1/queues/CHANNEL/receive', { waitMs: WAIT_MS }],
    ["the admin API's read of a log", eventsStore, 'api', `/api/v1/logs/CHANNEL/events?waitMs=${WAIT_MS}`],
    [
      "the admin API's read of records",
      kafka,
      'api',
      '/api/v1/resources/kafka-topic/NAME/records',
      { order: 'oldest', waitMs: WAIT_MS },
    ],
    ["the test API's wait", testApi, 'api', '/api/v1/test/wait', { channel: 'CHANNEL', timeoutMs: WAIT_MS }],
  ])('ends %s', async (...[, protocol, listener, path, body]) => {
    const outcome = await outcomeOf(protocol, async (name, { token }) => {
      const filled = (text: string) =>
        text.replace('NAME', name).replace('CHANNEL', protocol.channelOf(name));
      const answer = await fetch(urlOf(server(), listener) + filled(path), {
        headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
        ...(body && { method: 'POST', body: filled(JSON.stringify(body)) }),
      });
      return `${answer.status} ${await answer.text()}`;
    });
    expect(outcome).toMatch(/^"401|no longer valid/);
  });
});
