import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { SignJWT } from 'jose';
import { describe, expect, it } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { TOKEN_CHARS_MAX } from '../../../src/transport/net/credentials.ts';
import { loginOf } from '../../connector-rules/support/logins.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith, startDev, type DevBroker } from '../../support/broker/dev.ts';
import { AUDIENCE, startProvider } from '../../support/broker/identity-provider.ts';
import { mockProvider } from '../../support/broker/mock-provider.ts';
import { freePort } from '../../support/harness/free-port.ts';
import { attempt, ENTRANCES, type Person } from './entrances.ts';

const withSecret = (name: string, secret: string, token = `${name}~${secret}`): Person => ({
  name,
  password: secret,
  signingKey: secret,
  token,
});
const withToken = (person: Person, token: string): Person => ({ ...person, password: token, token });
const ROOT = withSecret('root', 'root-secret');
const IDLE = withSecret('idle', 'idle-secret');
const LIST = 'root=root-secret,idle=idle-secret';
const KEY = 'k'.repeat(64);
const allPorts = async () => ({
  CONNECTORS_AMQP_WEB_SOCKET_ENABLE: 'true',
  CONNECTORS_AMQP_WEB_SOCKET_PORT: '0',
  CONNECTORS_AMQP_TLS_PORT: '0',
  // With 0, it would equal AMQP's port, and stay closed.
  CONNECTORS_AMQP10_PORT: String(await freePort()),
});
/** Every name but `idle` has all rights, so only the login can stop a stranger. */
const RULES = {
  AUTHORIZATION_POLICY_DATA: JSON.stringify([
    {
      ClientID: '[^i].*',
      Channel: '.*',
      Queues: true,
      EventsStore: true,
      Events: true,
      Commands: true,
      Queries: true,
      Read: true,
      Write: true,
    },
  ]),
};
const SIGNING_KEYS = { CONNECTORS_AWS_CREDENTIALS: LIST, CONNECTORS_SERVICE_BUS_KEYS: LIST };

const quiet = {
  environment: {},
  out: () => undefined,
  error: () => undefined,
  input: () => Readable.from([]),
  clock: new SystemClock(),
};

interface Setup {
  readonly broker: DevBroker;
  readonly root?: Person;
  readonly idle?: Person;
  readonly authority?: string;
}

interface Way {
  readonly name: string;
  /** The listeners that must ask for a login. */
  readonly guards: RegExp;
  /** The guarded entrances for which this way has no credentials, so that they refuse everyone. */
  readonly closes?: RegExp;
  readonly start: () => Promise<Setup>;
}

const configured = (variables: Record<string, string>) => async (): Promise<Setup> => ({
  broker: await startDev({ ...(await allPorts()), ...RULES, ...variables }),
});

async function secured(): Promise<Setup> {
  const folder = folderWith({});
  expect(await runProgram(['secure', folder], quiet)).toBe(0);
  if (process.platform !== 'win32')
    for (const name of ['polymq.yaml', 'server.key', 'admin.env'])
      expect(statSync(join(folder, name)).mode & 0o077).toBe(0);
  const broker = await startDev({ ...(await allPorts()), POLYMQ_CONFIG: join(folder, 'polymq.yaml') });
  const token = /TOKEN=(.*)/.exec(readFileSync(join(folder, 'admin.env'), 'utf8'))![1]!;
  const api = [
    '--api',
    broker.url('api').replace('http', 'https'),
    '--ca',
    join(folder, 'ca.pem'),
    '--token',
    token,
  ];
  const add = async (name: string, ...rights: string[]): Promise<Person> => {
    const { out } = await runCli(broker.running, ['users', 'add', name, '--json', ...rights, ...api]);
    expect(out).toMatch(/"Pub.Sub":"[\d.]+:\d+ Authorization/);
    expect(out).toMatch(
      /"Native gRPC":"[\d.]+:\d+ .*"Native REST":"https:.*"Native AMQP 1.0":"amqps:.*ca\.pem/,
    );
    return { ...(JSON.parse(out) as { secret: Person }).secret, name };
  };
  return {
    broker,
    root: await add('root', '--admin'),
    idle: await add('idle'),
    authority: readFileSync(join(folder, 'ca.pem'), 'utf8'),
  };
}

async function withTokens(
  variables: Record<string, string>,
  tokenOf: (name: string) => Promise<string>,
): Promise<Setup> {
  const setup = await configured({ AUTHENTICATION_ENABLE: 'true', ...SIGNING_KEYS, ...variables })();
  return {
    ...setup,
    root: withToken(ROOT, await tokenOf('root')),
    idle: withToken(IDLE, await tokenOf('idle')),
  };
}

async function longestToken(name: string): Promise<string> {
  const sign = (padding: number) =>
    new SignJWT({ ClientID: name, padding: 'x'.repeat(padding) })
      .setProtectedHeader({ alg: 'HS256' })
      .sign(Buffer.from(KEY));
  return sign(Math.floor(((TOKEN_CHARS_MAX - (await sign(0)).length) * 3) / 4));
}

const WAYS: readonly Way[] = [
  { name: 'AWS keys', guards: /aws/, start: configured({ CONNECTORS_AWS_CREDENTIALS: LIST }) },
  {
    name: 'Kafka users',
    guards: /kafka|schema-registry/,
    closes: /OAUTH/,
    start: configured({ CONNECTORS_KAFKA_USERS: LIST }),
  },
  { name: 'MQTT users', guards: /mqtt/, start: configured({ CONNECTORS_MQTT_USERS: LIST }) },
  {
    name: 'Service Bus keys',
    guards: /service-bus|^amqp$/,
    start: configured({ CONNECTORS_SERVICE_BUS_KEYS: LIST }),
  },
  {
    name: 'AMQP users',
    guards: /^amqp|stomp/,
    closes: /KubeMQ/,
    start: configured({ CONNECTORS_AMQP_USERS: LIST }),
  },
  {
    name: "AMQP users, with KubeMQ's dialect as the default",
    guards: /^amqp|stomp/,
    start: configured({ CONNECTORS_AMQP_USERS: LIST, CONNECTORS_AMQP10_DEFAULT_DIALECT: 'kubemq' }),
  },
  {
    name: "users of RabbitMQ's management API",
    guards: /^amqp|stomp/,
    closes: /on AMQP's port/,
    async start() {
      const { broker } = await configured({})();
      const headers = { authorization: `Basic ${btoa('root:root-secret')}` };
      await fetch(broker.url('amqp-management', '/api/users/idle'), {
        method: 'PUT',
        headers,
        body: JSON.stringify({ password: IDLE.password, tags: '' }),
      });
      await fetch(broker.url('amqp-management', '/api/permissions/%2F/idle'), {
        method: 'PUT',
        headers,
        body: JSON.stringify({ configure: '', write: '', read: '' }),
      });
      return { broker };
    },
  },
  {
    name: 'a key for tokens',
    guards: /./,
    closes: /SCRAM/,
    start: () =>
      withTokens({ AUTHENTICATION_JWT_CONFIG_KEY: KEY }, async (name) => (await loginOf(name, KEY)).token),
  },
  {
    name: 'the longest tokens, and the smallest frames',
    guards: /./,
    closes: /SCRAM/,
    start: () =>
      withTokens(
        {
          AUTHENTICATION_JWT_CONFIG_KEY: KEY,
          CONNECTORS_AMQP_MAX_FRAME_SIZE: '8192',
          CONNECTORS_AMQP10_MAX_FRAME_SIZE: '8192',
        },
        longestToken,
      ),
  },
  {
    name: 'OpenID Connect',
    guards: /./,
    closes: /SCRAM/,
    async start() {
      const provider = await startProvider();
      return withTokens(
        { AUTHENTICATION_OIDC_ISSUER: provider.issuer, AUTHENTICATION_JWT_AUDIENCE: AUDIENCE },
        // The names in the lists of signing keys are closed to a provider.
        (name) => provider.tokenOf(`${name}-service`),
      );
    },
  },
  {
    name: "the groups in a provider's tokens",
    guards: /./,
    closes: /SCRAM/,
    async start() {
      const { issuer, sign } = await mockProvider();
      const variables = {
        AUTHORIZATION_POLICY_DATA: '',
        AUTHENTICATION_USERS: JSON.stringify([
          { name: 'group:root', admin: true },
          { name: 'root', admin: true },
          { name: 'idle' },
        ]),
        AUTHENTICATION_OIDC_ISSUER: issuer,
        AUTHENTICATION_OIDC_GROUPS_CLAIM: 'groups',
        AUTHENTICATION_JWT_AUDIENCE: 'polymq',
      };
      return withTokens(variables, (name) => sign({ groups: ['staff', name] }));
    },
  },
  {
    name: 'declared users and a policy',
    guards: /./,
    start: configured({
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_USERS: JSON.stringify([ROOT, IDLE].map(({ name, password }) => ({ name, password }))),
    }),
  },
  {
    name: 'the five lists beside users',
    guards: /./,
    closes: /admin API|Pub|native|CloudEvents|KubeMQ|OAUTH/,
    start: configured({
      ...SIGNING_KEYS,
      CONNECTORS_AMQP_USERS: LIST,
      CONNECTORS_KAFKA_USERS: LIST,
      CONNECTORS_MQTT_USERS: LIST,
      AUTHORIZATION_POLICY_DATA: '',
      AUTHENTICATION_ENABLE: 'true',
      // `idle` is only listed, which gives it no right.
      AUTHENTICATION_USERS: '[{ "name": "root", "admin": true }]',
    }),
  },
  { name: '`polymq secure` and `polymq users add`', guards: /./, start: secured },
];

describe('every listener and dialect', { timeout: 120_000 }, () => {
  it.each(WAYS)('with $name', async ({ guards, closes, start }) => {
    const { broker, root = ROOT, idle = IDLE, authority } = await start();
    const bound = broker.running.addresses.map(({ name }) => name);
    expect(bound.filter((name) => !ENTRANCES.some(({ listeners }) => listeners.includes(name)))).toEqual([]);

    const wrong: string[] = [];
    const tries = ENTRANCES.map(async (entrance) => {
      const check = async (who: string, person: Person | undefined, expected: string): Promise<void> => {
        const outcome = await attempt(broker.running, entrance, person, authority);
        if (outcome !== expected) wrong.push(`${entrance.name}, ${who}: ${outcome}`);
      };
      const isGuarded = guards.test(entrance.listeners[0]!);
      await check('no login', undefined, isGuarded ? 'refused' : 'in');
      if (!isGuarded) return;
      await check('a stranger', withSecret('root', 'made-up-secret'), 'refused');
      await check('a user without rights', idle, 'refused');
      await check('an administrator', root, closes?.test(entrance.name) === true ? 'refused' : 'in');
    });
    await Promise.all(tries);
    expect(wrong).toEqual([]);

    const open = bound.filter((name) => !guards.test(name));
    if (open.length === 0) return;
    const status = await fetch(broker.url('api', '/api/v1/security'));
    expect(await status.json()).toMatchObject({ openPorts: open.map((listener) => ({ listener })) });
  });
});

it('`polymq secure` writes nothing if one of its files exists', async () => {
  const folder = folderWith({ 'server.key': 'mine' });
  expect(await runProgram(['secure', folder], quiet)).toBe(1);
  expect(readdirSync(folder)).toEqual(['server.key']);
  expect(readFileSync(join(folder, 'server.key'), 'utf8')).toBe('mine');
});
