import { connect } from 'amqplib';
import { SignJWT } from 'jose';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { runCli } from '../../support/broker/cli.ts';
import { mockProvider, type MockOptions } from '../../support/broker/mock-provider.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { logInWithPlain, scramCredential } from '../../support/protocol-helpers/kafka-logins.ts';
import { wireOf } from '../kafka/kafka-server.ts';

const ADMIN = 'admin~admin-secret';
const KEY = 'k'.repeat(64);

const signWithKey = (claims: Record<string, unknown>): Promise<string> =>
  new SignJWT({ aud: 'polymq', ...claims }).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(KEY));

async function start(
  settings: NonNullable<ConfigOverrides['authentication']>,
  mock: MockOptions = {},
  listed = 'device',
) {
  const { issuer, sign } = await mockProvider(mock);
  const authentication = {
    enable: true,
    jwtAudience: 'polymq',
    jwtConfig: { key: KEY },
    users: [{ name: 'admin', password: 'admin-secret', admin: true }],
    ...settings,
    oidc: { issuer, ...settings.oidc },
  };
  const connectors = { mqtt: { users: [{ name: listed, password: 'device-secret' }] } };
  const running = await startServer({ config: { authentication, connectors } });
  onTestFinished(() => running.stop(0));
  /** 200 for an administrator, 403 for another user, and 401 for a refused token. */
  const statusOf = async (authorization: string) =>
    (await fetch(`${urlOf(running, 'api')}/api/v1/users`, { headers: { authorization } })).status;
  return {
    running,
    sign,
    statusOf,
    statusWith: async (claims: object) => statusOf(await sign(claims)),
    users: async (line: string) => {
      const [verb, ...rest] = line.split(' ');
      expect((await runCli(running, ['users', verb!, '--token', ADMIN, ...rest])).error).toBe('');
    },
  };
}

/** The token of a console session. */
async function signIn(running: RunningBroker, claims: object): Promise<string> {
  const redirectUri = urlOf(running, 'api');
  const response = await fetch(`${redirectUri}/api/v1/sign-in/finish`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ redirectUri, verifier: 'v', code: JSON.stringify({ aud: 'console', ...claims }) }),
  });
  expect(response.status).toBe(200);
  return ((await response.json()) as { token: string }).token;
}

describe("a provider's client with a local name", () => {
  it('is that user only if the setting says so', async () => {
    const { statusWith } = await start({ oidc: { separateUsers: false } });
    expect(await statusWith({ sub: 'admin' })).toBe(200);
  });

  it('is refused from the moment that the name has a secret', async () => {
    const { running, sign, statusOf, statusWith, users } = await start({});
    for (const sub of ['admin', 'device']) expect(await statusWith({ sub })).toBe(401);
    expect(await statusOf(await signWithKey({ ClientID: 'admin' }))).toBe(200);

    await users('add app --no-secret --admin');
    const token = await sign({});
    expect(await statusOf(token)).toBe(200);
    const connection = await connect(`amqp://:${token}@127.0.0.1:${running.address('amqp').port}`);
    const closed = new Promise((resolve) => connection.on('error', () => undefined).once('close', resolve));
    await users('rotate app');
    await closed;
    expect(await statusOf(token)).toBe(401);
  });

  it("does not get a group's rights by its name, also without a claim for groups", async () => {
    const { statusWith, users } = await start({});
    await users('add group:ops --no-secret --admin');
    expect(await statusWith({ sub: 'group:ops' })).toBe(401);
  });

  it("gets neither the ACLs nor the rights of a user that Kafka's admin client has created", async () => {
    const { running, sign, statusOf, users } = await start({});
    const token = await sign({});
    const admin = await wireOf(running);
    const app = await wireOf(running);
    await logInWithPlain(admin, 'admin', ADMIN);
    await logInWithPlain(app, 'app', token);
    await app.call('Metadata', 12, {});
    await admin.call('AlterUserScramCredentials', 0, { upsertions: [scramCredential('app', 'secret')] });
    await expect(app.call('Metadata', 12, {})).rejects.toThrow('closed');
    expect(await statusOf(token)).toBe(403);
    await users('grant app --admin');
    expect(await statusOf(token)).toBe(401);
  });
});

describe("a provider's subject", () => {
  it('can be given rights, but no secret, whatever characters it has', async () => {
    const { running, sign, statusWith } = await start({});
    const users = (verb: string, ...rest: string[]) =>
      runCli(running, ['users', verb, '--token', ADMIN, ...rest]);
    for (const sub of [
      'repo:example/shop:ref:refs/heads/fix/#12',
      'repo:example/shop:environment:EU%3A live',
      'spiffe://example.org/ns/shop/sa/orders',
      '/3Zk8mWv/xYb0nT5uHc7dLr2sEo9aPj4gFi6tKwB+AM=',
      'EXAMPLE\\ann~1',
    ]) {
      expect((await users('add', sub)).error).toContain('--no-secret');
      expect((await users('add', sub, '--no-secret', '--read', 'kafka.prices')).error).toBe('');
      const kafka = new Kafka({
        brokers: [`127.0.0.1:${running.address('kafka').port}`],
        sasl: { mechanism: 'plain', username: 'any', password: await sign({ sub }) },
        logLevel: logLevel.NOTHING,
      }).admin();
      await kafka.connect();
      onTestFinished(() => kafka.disconnect());
      expect(await kafka.fetchOffsets({ groupId: sub })).toEqual([]);
      await expect(kafka.fetchOffsets({ groupId: `${sub}2` })).rejects.toThrow('group coordinator');
      expect(await statusWith({ sub })).toBe(403);
      await users('grant', sub, '--admin');
      expect(await statusWith({ sub })).toBe(200);
      expect((await users('rotate', sub)).error).toContain('can have no secret');
      await users('remove', sub);
      expect(await statusWith({ sub })).toBe(403);
    }
    for (const name of ['repo:example/*', '..', ' ann', 'ann ', 'group:MQ Admins', 'a\0b'])
      expect((await users('add', name, '--no-secret')).error, name).toContain('384');
    await expect(start({ users: [{ name: 'a/b', password: 'long-enough' }] })).rejects.toThrow('no secret');
  });
});

const GUID = '3f2c9a1e-7b44-4c1d-9e55-0a6b8d2f1c77';
const ENTRA_V1 = `https://sts.example.invalid/${GUID}/`;

describe('the tokens and the sign-in of', () => {
  it.each([
    {
      name: 'Okta',
      path: '/oauth2/default',
      jwtAudience: 'api://default',
      oidc: { groupsClaim: 'groups' },
      claims: { sub: "ann.o'neil@example.com", aud: 'api://default', cid: '0oa1' },
      membership: { groups: ['Everyone', 'MQ Admins'] },
      group: 'MQ%20Admins',
      foreign: [{ aud: 'api://payroll' }],
    },
    {
      name: 'Cognito',
      path: '/eu-west-1_Ab12',
      jwtAudience: 'client1, client2',
      oidc: { groupsClaim: 'cognito:groups' },
      claims: { sub: 'client2', aud: undefined, client_id: 'client2', token_use: 'access' },
      membership: { 'cognito:groups': ['ops'] },
      group: 'ops',
      foreign: [{ client_id: 'client3' }, { client_id: undefined }, { client_id: '' }, { aud: 'payroll' }],
    },
    {
      name: 'Entra ID',
      path: `/${GUID}/v2.0`,
      jwtAudience: `api://${GUID}`,
      oidc: { groupsClaim: 'roles', issuerAlias: ENTRA_V1 },
      claims: { iss: ENTRA_V1, sub: '-Kx3_9aQ', aud: `api://${GUID}`, ver: '1.0' },
      membership: { roles: ['Broker.Admin'] },
      group: 'Broker.Admin',
      foreign: [{ iss: 'https://sts.example.invalid/other/' }],
    },
    {
      name: 'Keycloak',
      path: '/realms/main',
      jwtAudience: 'polymq',
      oidc: { groupsClaim: 'realm_access.roles' },
      claims: { sub: `f:${GUID}:ann`, aud: ['account', 'polymq'] },
      membership: { realm_access: { roles: ['/teams/ops'] } },
      group: '/teams/ops',
      foreign: [{ aud: 'account', azp: 'polymq', client_id: 'polymq' }],
    },
    {
      name: 'Kubernetes',
      path: '',
      jwtAudience: 'polymq',
      oidc: { groupsClaim: 'kubernetes.io.namespace' },
      claims: { sub: `system:serviceaccount:${'n'.repeat(63)}:${'s'.repeat(253)}`, aud: ['polymq'] },
      membership: { 'kubernetes.io': { namespace: 'shop' } },
      group: 'shop',
      foreign: [{ aud: ['api-server'] }],
    },
  ])('$name', async ({ path, jwtAudience, oidc, claims, membership, group, foreign }) => {
    const { running, statusOf, statusWith, users } = await start(
      { jwtAudience, oidc: { ...oidc, clientId: 'console', clientSecret: 'secret' } },
      { path, refuses: ({ headers }, form) => headers.authorization !== undefined && form.has('client_id') },
    );
    await users(`add --no-secret --admin -- ${claims.sub}`);
    expect(await statusWith(claims)).toBe(200);
    for (const other of [...foreign, { iss: '' }])
      expect(await statusWith({ ...claims, ...other })).toBe(401);
    await users(`remove -- ${claims.sub}`);

    await users(`add group:${group} --no-secret --admin`);
    expect([await statusWith({ ...claims, ...membership }), await statusWith(claims)]).toEqual([200, 403]);
    const session = await signIn(running, membership);
    expect(await statusOf(session)).toBe(200);
    await users(`remove group:${group}`);
    expect(await statusOf(session)).toBe(403);
  });

  it('a public client, which names itself in the body', async () => {
    const { running, statusOf } = await start(
      { oidc: { clientId: 'console' } },
      { refuses: ({ url }, form) => url === '/token' && form.get('client_id') !== 'console' },
    );
    expect(await statusOf(await signIn(running, {}))).toBe(403);
  });
});

describe('groups', () => {
  const oidc = { groupsClaim: 'groups' };

  it('cannot be claimed through a name, and are never read as users', async () => {
    const { statusOf, statusWith, users } = await start({ oidc });
    await users('add group:ops --no-secret --admin');
    for (const sub of ['app\0group:ops', 'admin\0', 'group:ops']) expect(await statusWith({ sub })).toBe(401);
    for (const groups of [['admin'], ['a\0group:ops'], ['', '\0', '\ud800'], [['ops'], 1, null], { ops: 1 }])
      expect(await statusWith({ groups })).toBe(403);
    expect(await statusOf(await signWithKey({ ClientID: 'app\0group:ops' }))).toBe(401);
    expect(await statusOf(await signWithKey({ ClientID: 'app', groups: ['ops'] }))).toBe(403);
  });

  it("need users, and a protocol's list without NUL in its names", async () => {
    await expect(start({ oidc, users: [] })).rejects.toThrow('needs AUTHENTICATION_USERS');
    await expect(start({ oidc }, {}, 'a\0group:ops')).rejects.toThrow('NUL');
  });

  it("add to the user's rights, and keep a delivery going only while they have the right", async () => {
    const { running, sign, users } = await start({ oidc });
    await users('add app --no-secret --manage gcp.*');
    await users('add group:shop --no-secret --read gcp.*');
    const authorization = `Bearer ${await sign({ groups: ['shop'] })}`;
    const put = async (path: string, body: object) => {
      const headers = { authorization, 'content-type': 'application/json' };
      const url = `${urlOf(running, 'gcp')}/v1/projects/p/${path}`;
      expect((await fetch(url, { method: 'PUT', headers, body: JSON.stringify(body) })).status).toBe(200);
    };
    const topology = async () =>
      (await fetch(`${urlOf(running, 'api')}/api/v1/topology`, { headers: { authorization: ADMIN } })).text();
    await put('topics/orders', {});
    const pushConfig = { pushEndpoint: urlOf(running, 'api') };
    await put('subscriptions/hook', { topic: 'projects/p/topics/orders', pushConfig });
    expect(await topology()).not.toContain('Its owner');
    await users('revoke group:shop --read gcp.*');
    await expect.poll(topology).toContain('Its owner app may not read');
    await users('grant group:shop --read gcp.*');
    await expect.poll(topology).not.toContain('Its owner');
  });
});
