import { SignJWT } from 'jose';
import { Kafka, logLevel, type KafkaConfig, type SASLOptions } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { startServer, useServer } from '../../support/broker/server.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';
import { connected, wireOf } from './kafka-server.ts';

const KEY = 'a secret that is long enough for every algorithm: 0123456789abcdef';
const AUTHENTICATION = { enable: true, jwtConfig: { key: KEY } };
const USERS = { kafka: { users: [{ name: 'alice', password: 'pä,ss=word' }] } };
/** Each client may use only the topic of its own name, which shows who the broker takes it for. */
const NAMES = ['alice', 'bob', 'test'];
const RULES = NAMES.map((name) => ({
  ClientID: name,
  Channel: `kafka\\.${name}`,
  EventsStore: true,
  Read: true,
}));
const FAILED = ErrorCode.SASL_AUTHENTICATION_FAILED;

function optionsOf({ connectors, ...config }: ConfigOverrides) {
  const kafka = { ...connectors?.kafka, topics: NAMES.map((name) => ({ name })) };
  const authorization = { enable: true, policyData: JSON.stringify(RULES) };
  return { connectors: ['kafka'] as const, config: { ...config, authorization, connectors: { kafka } } };
}

function tokenOf(ClientID: string, expiresAt = Date.now() + 3_600_000): Promise<string> {
  return new SignJWT({ ClientID })
    .setProtectedHeader({ alg: 'HS256' })
    .setExpirationTime(Math.floor(expiresAt / 1000))
    .sign(Buffer.from(KEY));
}

async function identityOf(
  server: RunningBroker,
  config: Partial<KafkaConfig>,
  listener = 'kafka',
): Promise<string> {
  const brokers = [`127.0.0.1:${server.address(listener).port}`];
  const kafka = new Kafka({
    clientId: 'test',
    brokers,
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    connectionTimeout: 30_000,
    ...config,
  });
  return (await (await connected(kafka.admin())).listTopics()).join();
}

const password = (mechanism: string, username = 'alice', secret = 'pä,ss=word') => ({
  sasl: { mechanism, username, password: secret } as SASLOptions,
});
const bearer = (value: string) => ({
  sasl: { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value }) } as SASLOptions,
});

async function send(wire: KafkaWireClient, mechanism: string, message: string) {
  await wire.call('SaslHandshake', 1, { mechanism });
  return wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from(message) });
}

describe('without authentication and users', () => {
  const server = useServer(optionsOf({}));

  it('believes the SASL user name, or else client.id', async () => {
    expect(await identityOf(server(), password('plain', 'bob', 'anything'))).toBe('bob');
    expect(await identityOf(server(), bearer(await tokenOf('alice')))).toBe('alice');
    expect(await identityOf(server(), {})).toBe('test');
  });

  it('says what SCRAM needs', async () => {
    await expect(identityOf(server(), password('scram-sha-256'))).rejects.toThrow('CONNECTORS_KAFKA_USERS');
  });

  it('lists its mechanisms for an unknown one, and refuses steps out of order', async () => {
    const [a, b, c] = [await wireOf(server()), await wireOf(server()), await wireOf(server())];
    expect(await a.call('SaslHandshake', 1, { mechanism: 'GSSAPI' })).toEqual({
      errorCode: ErrorCode.UNSUPPORTED_SASL_MECHANISM,
      mechanisms: ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'],
    });
    expect((await b.call('SaslAuthenticate', 2, {})).errorCode).toBe(ErrorCode.ILLEGAL_SASL_STATE);
    await c.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
    await expect(c.call('Metadata', 12, {})).rejects.toThrow('closed');
    await Promise.all([a.closed, b.closed]);
  });
});

describe.each([
  ['with users', {}],
  ['with users and authentication', { authentication: AUTHENTICATION }],
])('%s', (_, config) => {
  const server = useServer(optionsOf({ ...config, connectors: USERS }));

  it.each(['plain', 'scram-sha-256', 'scram-sha-512'])('checks passwords with %s', async (mechanism) => {
    expect(await identityOf(server(), password(mechanism))).toBe('alice');
    for (const wrong of [password(mechanism, 'alice', 'wrong'), password(mechanism, 'bob')])
      await expect(identityOf(server(), wrong)).rejects.toThrow('invalid user name, password or token');
  });

  it('serves nothing behind a failed login, and reads no large request before one', async () => {
    const [wire, large] = [await wireOf(server()), await wireOf(server())];
    await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
    const answers = await Promise.allSettled([
      wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from('\0alice\0') }),
      wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from('\0alice\0pä,ss=word') }),
    ]);
    expect(answers).toMatchObject([{ value: { errorCode: FAILED } }, { status: 'rejected' }]);
    large.socket.write(Buffer.from([0, 1, 0, 0]));
    await large.closed;
  });

  it('refuses a forged token, and a user who asks to act as another', async () => {
    const forged = (await tokenOf('alice')).replace(/\.[^.]+$/, '.AAAA');
    await expect(identityOf(server(), bearer(forged))).rejects.toThrow('Authentication failed');
    expect((await send(await wireOf(server()), 'PLAIN', 'bob\0alice\0pä,ss=word')).errorCode).toBe(FAILED);
  });

  it('challenges an unknown user like a known one', async () => {
    const saltOf = async (name: string) => {
      const { authBytes } = await send(await wireOf(server()), 'SCRAM-SHA-256', `n,,n=${name},r=abc`);
      return /^r=abc\w{48},s=(.{32}),i=4096$/.exec(Buffer.from(authBytes).toString())![1];
    };
    expect(await saltOf('nobody')).toBe(await saltOf('nobody'));
    expect(await saltOf('nobody')).not.toBe(await saltOf('alice'));
  });

  it('takes bare messages after version 0 of the handshake', async () => {
    const logIn = async (secret: string) => {
      const wire = await wireOf(server());
      await wire.call('SaslHandshake', 0, { mechanism: 'PLAIN' });
      const message = Buffer.from(`\0alice\0${secret}`);
      wire.socket.write(Buffer.concat([Buffer.from([0, 0, 0, message.length]), message]));
      expect(await wire.nextFrame()).toHaveLength(0);
      return (await wire.call('Metadata', 12, { topics: null })).topics;
    };
    expect(await logIn('pä,ss=word')).toMatchObject([{ name: 'alice' }]);
    await expect(logIn('wrong')).rejects.toThrow('closed');
  });
});

describe('with a clock that the test moves', () => {
  async function start(config: ConfigOverrides) {
    const clock = new ManualClock(1_800_000_000_000);
    const server = await startServer({ ...optionsOf(config), clock, alone: true });
    onTestFinished(() => server.stop());
    return { clock, server };
  }

  it('renews a token on the same connection, but only for the same identity', async () => {
    const { clock, server } = await start({ authentication: AUTHENTICATION });
    const logIn = async (wire: KafkaWireClient, name: string, lifetimeMs: number) =>
      send(
        wire,
        'OAUTHBEARER',
        `n,,\x01auth=Bearer ${await tokenOf(name, clock.now() + lifetimeMs)}\x01\x01`,
      );
    const [renewed, expired, changed] = [await wireOf(server), await wireOf(server), await wireOf(server)];
    for (const wire of [renewed, expired, changed])
      expect(await logIn(wire, 'alice', 20_000)).toMatchObject({ errorCode: 0, sessionLifetimeMs: 20_000 });
    expect((await logIn(changed, 'bob', 60_000)).errorCode).toBe(FAILED);
    await changed.closed;
    await logIn(renewed, 'alice', 60_000);
    clock.advance(30_000);
    await expired.closed;
    expect((await renewed.call('Metadata', 12, { topics: null })).topics).toMatchObject([{ name: 'alice' }]);
  });

  it('closes a connection that does not begin or finish its login', async () => {
    const { clock, server } = await start({ connectors: USERS });
    const [silent, halfway, done] = [await wireOf(server), await wireOf(server), await wireOf(server)];
    await silent.call('ApiVersions', 3, {});
    await send(halfway, 'SCRAM-SHA-512', 'n,,n=alice,r=abc');
    await send(done, 'PLAIN', '\0alice\0pä,ss=word');
    clock.advance(10_000);
    await Promise.all([silent.closed, halfway.closed]);
    expect((await done.call('Metadata', 12, { topics: null })).topics).toHaveLength(1);
  });
});

it('takes a certificate, a password or a token over TLS', async () => {
  const authority = await TestAuthority.create();
  const [own, bob] = await Promise.all([authority.server(), authority.client('bob')]);
  const security = {
    certData: own.certificate,
    keyData: own.key,
    caData: authority.certificate,
    clientCert: 'optional',
  } as const;
  const server = await startServer(
    optionsOf({ security, authentication: AUTHENTICATION, connectors: USERS }),
  );
  onTestFinished(() => server.stop());
  const ssl = { ca: authority.certificate };
  const asBob = { ssl: { ...ssl, cert: bob.certificate, key: bob.key } };
  const over = (config: Partial<KafkaConfig>) => identityOf(server, { ssl, ...config }, 'kafka-tls');
  expect(await over(asBob)).toBe('bob');
  expect(await over({ ...asBob, ...password('scram-sha-512') })).toBe('alice');
  expect(await over(password('plain', 'alice', await tokenOf('bob')))).toBe('bob');
  expect(await over(bearer(await tokenOf('alice')))).toBe('alice');
  await expect(over({})).rejects.toThrow();
});
