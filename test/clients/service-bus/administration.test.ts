import { createHmac } from 'node:crypto';
import { Agent } from 'node:https';
import { ServiceBusAdministrationClient } from '@azure/service-bus';
import { SignJWT } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ELEMENTS_MAX } from '../../../src/connectors/service-bus/atom/xml.ts';
import { RULES_PER_SUBSCRIPTION_MAX } from '../../../src/connectors/service-bus/entities/rule-lists.ts';
import { SWEEP_MS } from '../../../src/connectors/service-bus/entities/usage.ts';
import { BODY_BYTES_MAX } from '../../../src/connectors/service-bus/http/http-server.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { startServer, urlOf, useServer } from '../../support/broker/server.ts';
import { openHttp } from '../../support/protocol-helpers/raw-requests.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

const NEVER = 'P10675199DT2H48M5.4775807S';
const MINUTE_MS = 60_000;
const KEY = Buffer.alloc(32, 1).toString('base64');

const hostOf = (running: RunningBroker): string => `127.0.0.1:${running.address('service-bus').port}`;

function adminOf(running: RunningBroker, name = 'any', key = `${name}-key`): ServiceBusAdministrationClient {
  return new ServiceBusAdministrationClient(
    `Endpoint=sb://${hostOf(running)};SharedAccessKeyName=${name};SharedAccessKey=${key};UseDevelopmentEmulator=true;`,
    { retryOptions: { maxRetries: 0 } },
  );
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const refusal = (statusCode: number, text = '') => ({ statusCode, message: expect.stringContaining(text) });
const entry = (description: string): string =>
  `<entry xmlns="http://www.w3.org/2005/Atom"><content>${description}</content></entry>`;

async function call(
  running: RunningBroker,
  path: string,
  init: RequestInit = {},
): Promise<{ status: number; body: string }> {
  const response = await fetch(`${urlOf(running, 'service-bus')}/${path}`, init);
  return { status: response.status, body: await response.text() };
}

async function send(running: RunningBroker, path: string, delayMs = 0): Promise<void> {
  const message = {
    channel: `servicebus.${path}` as ChannelName,
    id: 'm',
    body: Buffer.from('hello'),
    policy: { delayMs },
  };
  expect(await running.broker.send([message], { form: 'send' })).toMatchObject([{ ok: true }]);
}

describe('the management API', () => {
  const server = useServer({ connectors: ['service-bus'] });

  it('creates, reads, updates and deletes a queue', async () => {
    const admin = adminOf(server());
    const created = await admin.createQueue('Shop/Orders', {
      lockDuration: 'PT90S',
      userMetadata: '<a> & "b"',
    });
    expect(created).toMatchObject({
      name: 'Shop/Orders',
      lockDuration: 'PT1M30S',
      userMetadata: '<a> & "b"',
      maxDeliveryCount: 10,
      defaultMessageTimeToLive: NEVER,
      maxMessageSizeInKilobytes: 256,
      status: 'Active',
    });
    await expect(admin.createTopic('shop/orders')).rejects.toMatchObject({
      code: 'MessageEntityAlreadyExistsError',
    });
    await admin.updateQueue(Object.assign(created, { maxDeliveryCount: 3, userMetadata: '' }));
    expect(await admin.getQueue('SHOP/orders')).toMatchObject({
      maxDeliveryCount: 3,
      userMetadata: undefined,
    });
    await expect(admin.updateQueue({ ...created, requiresSession: true })).rejects.toMatchObject(
      refusal(
        400,
        "cannot be changed. Delete 'Shop/Orders' and create it again. Deleting it also deletes its messages",
      ),
    );
    await admin.deleteQueue('shop/orders');
    expect(await admin.queueExists('shop/orders')).toBe(false);
    await expect(admin.updateQueue(created)).rejects.toMatchObject(refusal(404));
    await expect(admin.deleteQueue('shop/orders')).rejects.toMatchObject(refusal(404));
    expect(await admin.getNamespaceProperties()).toMatchObject({ messagingSku: 'Standard' });
  });

  it('shows 16 times the size of a partitioned entity, and takes that size back unchanged', async () => {
    const admin = adminOf(server());
    const topic = await admin.createTopic('parts', { enablePartitioning: true, maxSizeInMegabytes: 2048 });
    expect([topic, await admin.updateTopic(topic)].map((one) => one.maxSizeInMegabytes)).toEqual([
      32_768, 32_768,
    ]);
  });

  it.each([
    [{ lockDuration: 'PT6M' }, 'between PT1S and PT5M'],
    [{ lockDuration: 'soon' }, 'ISO 8601'],
    [{ autoDeleteOnIdle: 'PT1M' }, 'at least PT5M'],
    [{ maxDeliveryCount: 0 }, 'maxDeliveryCount'],
    [{ maxMessageSizeInKilobytes: 1023 }, 'at least 1024'],
    [{ maxMessageSizeInKilobytes: 102_401 }, '102400'],
    [{ forwardTo: 'nowhere' }, 'existing queue or topic'],
    [
      { authorizationRules: [{ claimType: 'SharedAccessKey', keyName: 'k', primaryKey: 'short' }] },
      '44 characters',
    ],
  ])('refuses the settings %j', async (options, text) => {
    await expect(adminOf(server()).createQueue('refused', options)).rejects.toMatchObject(refusal(400, text));
  });

  it('sets and clears forwarding targets', async () => {
    const admin = adminOf(server());
    await admin.createTopic('target');
    const queue = await admin.createQueue('source', {
      forwardTo: 'target',
      forwardDeadLetteredMessagesTo: 'target',
    });
    expect(queue.forwardTo).toBe(`sb://${hostOf(server())}/target`);
    const asJavaSendsIt = { ...queue, forwardTo: `https://host/${String(queue.forwardTo)}` };
    expect(await admin.updateQueue(asJavaSendsIt)).toMatchObject({ forwardTo: queue.forwardTo });
    expect(await admin.updateQueue({ ...queue, forwardTo: undefined })).toMatchObject({
      forwardTo: undefined,
      forwardDeadLetteredMessagesTo: queue.forwardTo,
    });
  });

  it('lists in pages, and deletes subscriptions with their topic', async () => {
    const admin = adminOf(server());
    await admin.createTopic('paged');
    for (const name of ['c', 'a', 'b', 'd']) await admin.createSubscription('paged', name);
    const pages = await all(admin.listSubscriptions('paged').byPage({ maxPageSize: 2 }));
    expect(pages.map((page) => page.map(({ subscriptionName }) => subscriptionName).join(''))).toEqual([
      'ab',
      'cd',
    ]);
    expect((await all(admin.listTopics())).map(({ name }) => name)).toContain('paged');
    expect(await admin.getTopicRuntimeProperties('paged')).toMatchObject({
      subscriptionCount: 4,
      sqlFilterCount: 4,
    });
    await admin.deleteTopic('paged');
    expect(await admin.subscriptionExists('paged', 'a')).toBe(false);
    await expect(admin.createSubscription('paged', 'a')).rejects.toMatchObject(refusal(404));
  });

  it('counts messages', async () => {
    const admin = adminOf(server());
    await admin.createQueue('counted');
    await send(server(), 'counted');
    await send(server(), 'counted');
    await send(server(), 'counted', 60 * MINUTE_MS);
    await send(server(), 'counted/$deadletterqueue');
    const counts = await admin.getQueueRuntimeProperties('counted');
    expect(counts).toMatchObject({
      activeMessageCount: 2,
      scheduledMessageCount: 1,
      deadLetterMessageCount: 1,
      totalMessageCount: 4,
    });
    expect(counts.sizeInBytes).toBeGreaterThanOrEqual(20);
  });

  it('keeps rules with their typed values, and names the one that is wrong', async () => {
    const admin = adminOf(server());
    await admin.createTopic('ruled');
    const bad = { name: 'bad', filter: { sqlExpression: 'a == 1' } };
    await expect(admin.createSubscription('ruled', 's', { defaultRuleOptions: bad })).rejects.toMatchObject(
      refusal(400, "The rule 'bad' of 'ruled/Subscriptions/s' is not valid. There was an error parsing"),
    );
    await admin.createSubscription('ruled', 's');
    const filter = { sqlExpression: 'a < @n AND b = @s', sqlParameters: { '@n': 1.5, '@s': 'x<y' } };
    const action = { sqlExpression: 'SET c = @t', sqlParameters: { '@t': new Date(1_900_000_000_000) } };
    const rule = await admin.createRule('ruled', 's', 'Sql', filter, action);
    expect(rule).toEqual({ name: 'Sql', filter, action });
    await expect(admin.createRule('ruled', 's', 'sql', filter)).rejects.toMatchObject(refusal(409));
    await expect(admin.createRule('ruled', 's', 'x'.repeat(51), filter)).rejects.toMatchObject(
      refusal(400, '1 to 50'),
    );
    const correlation = { subject: 'order', applicationProperties: { on: true } };
    await admin.updateRule('ruled', 's', { name: 'sql', filter: correlation, action: {} });
    expect(await all(admin.listRules('ruled', 's'))).toMatchObject([
      { name: '$Default', filter: { sqlExpression: '1=1' } },
      { name: 'Sql', filter: correlation, action: { sqlExpression: undefined } },
    ]);
    await admin.deleteRule('ruled', 's', '$Default');
    expect(await admin.ruleExists('ruled', 's', '$Default')).toBe(false);
    await expect(admin.deleteRule('ruled', 's', '$Default')).rejects.toMatchObject(refusal(404));
  });

  it('keeps every rule of simultaneous requests', async () => {
    const admin = adminOf(server());
    await admin.createTopic('busy');
    await admin.createSubscription('busy', 's');
    await Promise.all(
      Array.from({ length: 10 }, (_, i) => admin.createRule('busy', 's', `r${i}`, { subject: 'x' })),
    );
    expect(await all(admin.listRules('busy', 's'))).toHaveLength(11);
  });

  it.each([
    ['q', 'not xml', 'cannot be read as XML'],
    ['q', '<a>'.repeat(ELEMENTS_MAX + 1), 'elements'],
    ['q', ' '.repeat(BODY_BYTES_MAX + 1), 'larger than'],
    ['q', '<entry/>', 'Atom entry'],
    ['q', entry('<SubscriptionDescription/>'), 'cannot be put'],
    [
      'q',
      entry('<QueueDescription><RequiresSession>yes</RequiresSession></QueueDescription>'),
      'RequiresSession',
    ],
    ['a%20b', entry('<QueueDescription/>'), 'letters, digits'],
    ['%E0', '', 'percent-encoding'],
    [
      't/subscriptions/s/rules/r',
      entry('<RuleDescription><Filter type="New"/></RuleDescription>'),
      "the type 'New'",
    ],
    ['$Resources/Queues', '', 'not supported'],
  ])('refuses malformed request %#', async (path, body, text) => {
    expect(await call(server(), path, { method: 'PUT', body })).toEqual({
      status: 400,
      body: expect.stringContaining(text),
    });
  });

  it('answers the health check, although a queue has its name', async () => {
    const admin = adminOf(server());
    await admin.createQueue('health');
    expect(await admin.getQueue('health')).toMatchObject({ name: 'health' });
    expect(JSON.parse((await call(server(), 'health')).body)).toMatchObject({ status: 'healthy' });
  });

  it('refuses pages of other sites', async () => {
    const init = {
      method: 'PUT',
      body: entry('<QueueDescription/>'),
      headers: { origin: 'https://site.example' },
    };
    expect(await call(server(), 'from-page', init)).toMatchObject({ status: 403 });
    expect(await adminOf(server()).queueExists('from-page')).toBe(false);
  });
});

it('deletes entities that have been idle, and keeps those in use', async () => {
  const running = await startServer({
    connectors: ['service-bus'],
    alone: true,
    config: { testApi: { enable: true } },
  });
  onTestFinished(() => running.stop());
  const admin = adminOf(running);
  const advance = (advanceMs: number) => running.testApi!.advance({ advanceMs });
  const idle = { autoDeleteOnIdle: 'PT5M' };
  const names = async () =>
    [...(await all(admin.listQueues())), ...(await all(admin.listTopics()))].map(({ name }) => name);
  for (const name of ['idle', 'received', 'scheduled', 'sent']) await admin.createQueue(name, idle);
  await admin.createQueue('lasting');
  await admin.createTopic('topic', idle);
  await admin.createSubscription('topic', 'read');
  await admin.createSubscription('topic', 'unread', idle);
  await send(running, 'scheduled', 600 * MINUTE_MS);
  await advance(4 * MINUTE_MS);
  await send(running, 'sent');
  await send(running, 'topic/subscriptions/unread');
  for (const path of ['received', 'topic/subscriptions/read'])
    await running.broker.receive({
      channel: `servicebus.${path}` as ChannelName,
      max: 1,
      waitMs: 0,
      dispatchMode: { kind: 'lease', leaseMs: 1000 },
    });
  await advance(MINUTE_MS + 2 * SWEEP_MS);
  expect(await names()).toEqual(['lasting', 'received', 'scheduled', 'sent', 'topic']);
  expect(await admin.subscriptionExists('topic', 'unread')).toBe(false);
  await advance(5 * MINUTE_MS);
  expect(await names()).toEqual(['lasting', 'scheduled']);
});

it('refuses a subscription with too many rules', async () => {
  const rules = Array.from({ length: RULES_PER_SUBSCRIPTION_MAX + 1 }, (_, i) => ({ name: `r${i}` }));
  const serviceBus = { topics: [{ name: 't' }], subscriptions: [{ topic: 't', name: 's', rules }] };
  await expect(
    startServer({ connectors: ['service-bus'], alone: true, config: { connectors: { serviceBus } } }),
  ).rejects.toThrow('cannot have more than');
});

describe('with keys and access rules', () => {
  const grant = (ClientID: string, Channel: string, Read = true) => ({
    ClientID,
    Channel,
    Queues: true,
    Read,
    Write: true,
  });
  const policy = [
    grant('root', '.*'),
    grant('sender', '.*'),
    grant('team', 'servicebus\\.team-.*'),
    grant('writer', '.*', false),
    grant('servicebus\\.keyed/\\$key', '.*'),
  ];
  const keys = [
    ...['root', 'team', 'writer'].map((name) => ({ name, key: `${name}-key` })),
    { name: 'sender', key: 'sender-key', rights: ['Send' as const] },
  ];
  const server = useServer({
    connectors: ['service-bus'],
    config: {
      authorization: { enable: true, policyData: JSON.stringify(policy) },
      connectors: { serviceBus: { keys } },
    },
  });

  it('needs a valid token with the right Manage', async () => {
    await adminOf(server(), 'root').createQueue('plain');
    await expect(adminOf(server(), 'root', 'wrong').getQueue('plain')).rejects.toMatchObject(
      refusal(401, 'InvalidSignature'),
    );
    await expect(adminOf(server(), 'sender').getQueue('plain')).rejects.toMatchObject(
      refusal(401, 'Manage,EntityRead'),
    );
    await expect(adminOf(server(), 'sender').deleteQueue('plain')).rejects.toMatchObject(refusal(401));
    expect(await adminOf(server(), 'sender').queueExists('absent')).toBe(false);
    expect(await call(server(), 'plain')).toMatchObject({ status: 401 });
    expect(await call(server(), 'health')).toMatchObject({ status: 200 });
  });

  it('refuses a request without a token before its body arrives', async () => {
    expect(await openHttp(server().address('service-bus').port, 'PUT /early', 100_000).answer).toContain(
      '401',
    );
  });

  it('applies the access rules of the user with the name of the key', async () => {
    await adminOf(server(), 'root').createQueue('private');
    const team = adminOf(server(), 'team');
    await team.createQueue('team-a');
    expect((await all(team.listQueues())).map(({ name }) => name)).toEqual(['team-a']);
    for (const refused of [
      () => team.getQueue('private'),
      () => team.getQueue('absent'),
      () => team.createQueue('other'),
      () => team.deleteQueue('private'),
      () => team.createQueue('team-b', { forwardTo: 'private' }),
    ])
      await expect(refused()).rejects.toMatchObject(refusal(401));
  });

  it("limits an entity's key to that entity, and hides it from users who cannot receive", async () => {
    const root = adminOf(server(), 'root');
    await root.createQueue('elsewhere');
    const rule = {
      claimType: 'SharedAccessKey',
      keyName: 'own',
      primaryKey: KEY,
      accessRights: ['Manage' as const, 'Send' as const, 'Listen' as const],
    };
    await root.createQueue('keyed', { authorizationRules: [rule] });
    const own = adminOf(server(), 'own', KEY);
    const queue = await own.getQueue('keyed');
    expect(queue.authorizationRules).toMatchObject([
      { ...rule, secondaryKey: expect.stringMatching(/^.{43}=$/) },
    ]);
    await expect(own.getQueue('elsewhere')).rejects.toMatchObject(refusal(401));
    await expect(own.updateQueue({ ...queue, forwardTo: 'elsewhere' })).rejects.toMatchObject(refusal(401));

    const writer = adminOf(server(), 'writer');
    const seen = await writer.updateQueue({ ...(await writer.getQueue('keyed')), maxDeliveryCount: 2 });
    expect(seen.authorizationRules).toBeUndefined();
    await expect(writer.createQueue('mine', { authorizationRules: [rule] })).rejects.toMatchObject(
      refusal(401),
    );
    expect(await own.getQueue('keyed')).toMatchObject({
      maxDeliveryCount: 2,
      authorizationRules: queue.authorizationRules,
    });
  });

  it('keeps a token to its scope', async () => {
    const [sr, se] = [encodeURIComponent('sb://host/scoped'), 4_000_000_000];
    const sig = encodeURIComponent(createHmac('sha256', 'root-key').update(`${sr}\n${se}`).digest('base64'));
    const headers = { authorization: `SharedAccessSignature sr=${sr}&sig=${sig}&se=${se}&skn=root` };
    const put = (path: string, settings = '') =>
      call(server(), path, {
        method: 'PUT',
        headers,
        body: entry(`<QueueDescription>${settings}</QueueDescription>`),
      });
    const answers = [
      await put('scoped'),
      await put('scoped2'),
      await put('scoped/b', '<ForwardTo>plain</ForwardTo>'),
    ];
    expect(answers.map(({ status }) => status)).toEqual([201, 401, 401]);
  });
});

it('serves HTTPS with a JSON Web Token and plain HTTP with a key on one port', async () => {
  const secret = 'a secret that is long enough: 0123456789abcdef';
  const authority = await TestAuthority.create();
  const { certificate, key } = await authority.server();
  const running = await startServer({
    connectors: ['service-bus'],
    config: {
      security: { certData: certificate, keyData: key, allowPlain: true },
      authentication: { enable: true, jwtConfig: { key: secret } },
      connectors: { serviceBus: { keys: [{ name: 'root', key: 'root-key' }] } },
    },
  });
  const agent = new Agent({ ca: authority.certificate });
  onTestFinished(() => running.stop());
  const adminWith = (token: string) =>
    new ServiceBusAdministrationClient(
      `localhost:${running.address('service-bus').port}`,
      { getToken: async () => ({ token, expiresOnTimestamp: Date.now() + 60 * MINUTE_MS }) },
      { agent },
    );
  const token = await new SignJWT({ ClientID: 'alice' })
    .setProtectedHeader({ alg: 'HS256' })
    .sign(Buffer.from(secret));
  await adminWith(token).createQueue('secure');
  await expect(adminWith(`${token}x`).getQueue('secure')).rejects.toMatchObject(refusal(401));
  expect(await adminOf(running, 'root').queueExists('secure')).toBe(true);
});
