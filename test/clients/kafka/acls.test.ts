// `npm run compare -- kafka-acls` checks the verdicts against Kafka's. These tests cover what Kafka has no counterpart for.
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { runCli } from '../../support/broker/cli.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { metricsOf, startServer, urlOf, useServer, type ServerOptions } from '../../support/broker/server.ts';
import {
  logInWithPlain,
  logInWithScram,
  scramCredential,
} from '../../support/protocol-helpers/kafka-logins.ts';
import type { KafkaWireClient as Wire } from '../../support/protocol-helpers/kafka-wire.ts';
import { attempt, ENTRANCES } from '../security/entrances.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

const password = 'the-password';
const FIXTURE = { authorizer: true, superUsers: 'auto' };
const {
  TOPIC_AUTHORIZATION_FAILED: NO_TOPIC,
  CLUSTER_AUTHORIZATION_FAILED: NO_CLUSTER,
  SASL_AUTHENTICATION_FAILED: NO_LOGIN,
} = ErrorCode;
const OPERATIONS = { all: 2, read: 3, write: 4, delete: 6 };
const CLUSTER = { resourceType: 4, resourceName: 'kafka-cluster' };
const everything = { read: ['kafka.*'], write: ['kafka.*', 'mqtt.#'], manage: ['kafka.*'] };
const authentication = {
  metrics: false,
  users: [
    { name: 'root', password, admin: true },
    { name: 'team', password, ...everything },
  ],
};

const allow = (user: string, operation: keyof typeof OPERATIONS, resourceName: string, more = {}) => ({
  resourceType: 2,
  resourceName,
  principal: `User:${user}`,
  host: '*',
  operation: OPERATIONS[operation],
  permissionType: 3,
  ...more,
});
const deny: typeof allow = (...given) => ({ ...allow(...given), permissionType: 2 });

async function addAcls(wire: Wire, ...creations: ReturnType<typeof allow>[]): Promise<number[]> {
  return (await wire.call('CreateAcls', 3, { creations })).results.map(({ errorCode }) => errorCode);
}

async function addUser(wire: Wire, name: string, secret = password): Promise<number> {
  return (await wire.call('AlterUserScramCredentials', 0, { upsertions: [scramCredential(name, secret)] }))
    .results[0]!.errorCode;
}

async function setQuota(
  wire: Wire,
  names: Record<string, string | null>,
  key: string,
  value?: number,
): Promise<number> {
  const entity = Object.entries(names).map(([entityType, entityName]) => ({ entityType, entityName }));
  const ops = [{ key, value: value ?? 0, remove: value === undefined }];
  return (await wire.call('AlterClientQuotas', 1, { entries: [{ entity, ops }] })).entries[0]!.errorCode;
}

async function as(running: RunningBroker, name: string): Promise<Wire> {
  const wire = await wireOf(running);
  expect((await logInWithScram(wire, name, password)).errorCode).toBe(0);
  return wire;
}

async function start(config: ConfigOverrides, options: ServerOptions = {}): Promise<RunningBroker> {
  const running = await startServer({ connectors: ['kafka'], alone: true, config, ...options });
  onTestFinished(() => running.stop(0));
  return running;
}

function warningLog(): Log & { text: string } {
  const log: Log & { text: string } = {
    ...silentLog,
    text: '',
    warn: (line) => void (log.text += `${line}\n`),
    child: () => log,
  };
  return log;
}

const write = async (wire: Wire, topic: string) => (await produce(wire, topic, batchOf(['x']))).errorCode;

describe('a broker with users', { timeout: 120_000 }, () => {
  const mqtt = { users: [{ name: 'pump', password }] };
  const server = useServer({ config: { authentication, connectors: { mqtt } } });
  const cli = (line: string) => runCli(server(), [...line.split(' '), '--token', `root~${password}`]);

  async function device(username: string) {
    const client = await connectAsync(urlOf(server(), 'mqtt').replace('http', 'mqtt'), {
      username,
      password,
      protocolVersion: 5,
      reconnectPeriod: 0,
    });
    onTestFinished(() => void client.end(true));
    return client;
  }

  it('gives a new user only what its ACLs allow, lists it, audits it and removes it', async () => {
    const root = await as(server(), 'root');
    await addUser(root, 'shop');
    const shop = await as(server(), 'shop');
    expect((await autoCreate(shop, 'shop.a')).errorCode).toBe(NO_TOPIC);
    await addAcls(
      root,
      allow('shop', 'all', 'shop.', { resourcePatternType: 4 }),
      deny('shop', 'read', 'shop.a'),
    );
    const sasl = { mechanism: 'scram-sha-256', username: 'shop', password } as const;
    const producer = await connected(kafkaOf(server(), { sasl }).producer());
    await producer.send({ topic: 'shop.a', messages: [{ value: 'x' }] });
    expect((await fetchFrom(shop, 'shop.a', 0)).errorCode).toBe(NO_TOPIC);
    expect((await cli('users list')).out).toMatch(/shop.*SCRAM only/);
    expect((await cli('audit --type user')).out).toMatch(/root.*CreateAcls deny shop[^]*set sha256 of shop/);
    await addUser(root, 'shop', 'another');
    expect(await write(shop, 'shop.a')).toBe(0);
    expect((await logInWithScram(await wireOf(server()), 'shop', password)).errorCode).toBe(NO_LOGIN);
    await cli('users remove shop');
    await shop.closed;
  });

  it("shows a user's ACLs, and removes those that allow with the user", async () => {
    const root = await as(server(), 'root');
    await addAcls(root, allow('old', 'read', 'old'), deny('old', 'write', 'old'), allow('*', 'read', 'news'));
    await addUser(root, 'old');
    await root.call('AlterUserScramCredentials', 0, { deletions: [{ name: 'old', mechanism: 1 }] });
    expect((await cli('users remove old')).error).toContain('does not exist');
    expect((await cli('users add old')).error).toContain('2 for User:old');
    expect((await cli('users list')).out).toMatch(/old .*ACLs: 2, ACLs for User:\*: \d/);
    await cli('users remove old');
    const filter = {
      resourceTypeFilter: 2,
      resourceNameFilter: 'old',
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    };
    expect((await root.call('DescribeAcls', 3, filter)).resources).toMatchObject([
      { acls: [{ permissionType: 2 }] },
    ]);
    expect((await cli('users add fresh')).error).toMatch(/[1-9] for User:\*/);
  });

  it('warns of hidden users and of ACLs for everyone, and removes a hidden user', async () => {
    const folder = folderWith({});
    const users = (running: RunningBroker, line: string) =>
      runCli(running, `users ${line} --token root~${password}`.split(' '));
    const first = await start({ authentication }, { folder });
    const root = await as(first, 'root');
    await addUser(root, 'scram');
    await users(first, 'add plain');
    await addAcls(root, allow('*', 'read', 'a'), allow('scram', 'read', 'b'));
    await first.stop(0);
    const log = warningLog();
    const hiding = ['scram', 'plain'].map((name) => ({ name, password }));
    const second = await start(
      { authentication: { enable: true, users: [...authentication.users, ...hiding] } },
      { folder, log },
    );
    expect(log.text).toContain('User:*');
    for (const { name } of hiding) {
      expect(log.text).toContain(`polymq users remove ${name}`);
      expect((await users(second, 'list')).out).toMatch(new RegExp(`${name} .*hides a stored user`));
      expect((await users(second, `remove ${name}`)).out).toContain('The declared one stays');
      expect((await users(second, `remove ${name}`)).error).toContain('is declared');
      await as(second, name);
    }
    expect((await users(second, 'list')).out).toMatch(/scram .*declared, ACLs: 1/);
    await logInWithScram(await wireOf(second), 'gone', password);
    expect(log.text).toContain('because of the setting AUTHENTICATION_USERS');
  });

  it('admits such a user nowhere else, even with rights', async () => {
    await addUser(await as(server(), 'root'), 'inside');
    await cli('users grant inside --admin');
    const person = { name: 'inside', password, signingKey: password, token: `inside~${password}` };
    const others = ENTRANCES.filter(
      ({ name, listeners }) =>
        name !== 'Kafka SCRAM-256' && server().addresses.some((one) => listeners.includes(one.name)),
    );
    expect(others.length).toBeGreaterThan(10);
    expect(new Set(await Promise.all(others.map((one) => attempt(server(), one, person))))).toEqual(
      new Set(['refused']),
    );
    await as(server(), 'inside');
  });

  it("leaves the login of another protocol's user of the same name as it is, and gives it no right", async () => {
    await addUser(await as(server(), 'root'), 'pump');
    await expect((await device('pump')).publishAsync('a', 'x', { qos: 1 })).rejects.toThrow('Not authorized');
  });

  it('applies a denial on every port, but never to an administrator', async () => {
    const root = await as(server(), 'root');
    const team = await as(server(), 'team');
    const browse = async (user: string) => {
      const headers = { authorization: `Bearer ${user}~${password}`, 'content-type': 'application/json' };
      return (
        await fetch(`${urlOf(server(), 'api')}/api/v1/resources/kafka-topic/pay./records`, {
          method: 'POST',
          headers,
          body: '{}',
        })
      ).status;
    };
    await autoCreate(team, 'pay.');
    await addAcls(root, deny('team', 'read', 'pay.', { host: '127.9.0.0/16' }));
    expect(await browse('team')).toBe(200);
    await addAcls(
      root,
      deny('*', 'read', 'pay.', { host: '127.0.0.1' }),
      deny('team', 'delete', 'pay.'),
      deny('root', 'all', '', CLUSTER),
    );
    expect([await browse('team'), await browse('root')]).toEqual([403, 200]);
    expect((await fetchFrom(team, 'pay.', 0)).errorCode).toBe(NO_TOPIC);
    expect(await write(team, 'pay.')).toBe(0);
    expect(
      (await team.call('CreatePartitions', 3, { topics: [{ name: 'pay.', count: 2, assignments: null }] }))
        .results,
    ).toMatchObject([{ errorCode: 0 }]);
    expect((await fetchFrom(root, 'pay.', 0)).values).toEqual(['0:x']);
    expect(await addUser(root, 'later')).toBe(0);
  });

  it("lets an ACL delegate Kafka's administration, and nothing beyond it", async () => {
    const root = await as(server(), 'root');
    expect(await addUser(await as(server(), 'team'), 'ops')).toBe(NO_CLUSTER);
    await addUser(root, 'ops');
    await addAcls(root, allow('ops', 'all', '', CLUSTER));
    await cli('users add boss --admin --no-secret');
    await cli('users add app');
    const ops = await as(server(), 'ops');
    expect(await addUser(ops, 'hired')).toBe(0);
    expect(await addUser(ops, 'boss')).toBe(NO_CLUSTER);
    expect(await setQuota(ops, { user: null }, 'producer_byte_rate', 1)).toBe(NO_CLUSTER);
    for (const name of ['root', 'app']) expect(await addUser(root, name)).toBe(ErrorCode.POLICY_VIOLATION);
    for (const name of ['ANONYMOUS', 'group:a', 'a\0group:a', '*'])
      expect(await addUser(root, name)).toBe(ErrorCode.UNACCEPTABLE_CREDENTIAL);
  });

  it('pauses a route whose owner is denied its source', async () => {
    const root = await as(server(), 'root');
    for (const topic of ['from', 'to']) await autoCreate(root, topic);
    const create = 'resources create route copy --set from=kafka.from --set to=kafka.to';
    expect((await runCli(server(), `${create} --token team~${password}`.split(' '))).code).toBe(0);
    await addAcls(root, deny('team', 'read', 'from'));
    const headers = { authorization: `Bearer root~${password}` };
    const route = async () =>
      (await fetch(`${urlOf(server(), 'api')}/api/v1/resources/route/copy`, { headers })).text();
    await expect.poll(route, { timeout: 30_000 }).toContain('team may not read');
  });

  it('needs Write on the dead-letter topic of a share group', async () => {
    const root = await as(server(), 'root');
    await addUser(root, 'worker');
    await addAcls(
      root,
      allow('worker', 'all', 'jobs', { resourceType: 3 }),
      allow('worker', 'write', 'dlq.a'),
      allow('worker', 'all', 'dlq.b'),
      deny('worker', 'write', 'dlq.b'),
    );
    const worker = await as(server(), 'worker');
    for (const [value, errorCode] of [
      ['dlq.a', 0],
      ['dlq.b', NO_TOPIC],
    ] as const) {
      const resources = [
        {
          resourceType: 32,
          resourceName: 'jobs',
          configs: [{ name: 'errors.deadletterqueue.topic.name', value }],
        },
      ];
      expect((await worker.call('IncrementalAlterConfigs', 1, { resources })).responses).toMatchObject([
        { errorCode },
      ]);
    }
  });

  it('refuses what it could not enforce', async () => {
    const root = await as(server(), 'root');
    for (const flaw of [
      { host: 'example' },
      { principal: 'Group:a' },
      { principal: 'User:CN=a,O=b' },
      { resourceName: 'a'.repeat(1025) },
    ])
      expect(await addAcls(root, deny('a', 'read', 'a', flaw))).toEqual([ErrorCode.INVALID_REQUEST]);
    expect(await setQuota(root, { user: 'a' }, 'request_percentage', 5)).toBe(ErrorCode.INVALID_REQUEST);
    expect(await setQuota(root, { ip: null }, 'connection_creation_rate', 5)).toBe(ErrorCode.INVALID_REQUEST);
  });

  it("applies a user's rate to its open connection of another protocol", async () => {
    const client = await device('team');
    await setQuota(await as(server(), 'root'), { user: 'team' }, 'producer_byte_rate', 1);
    await client.publishAsync('a', 'x'.repeat(100), { qos: 1 });
    client.publish('a', 'x');
    await expect
      .poll(() => metricsOf(server()), { timeout: 30_000 })
      .toMatch(/quota_actions_total\{action="slowed"\} [1-9]/);
  });

  it('keeps all three through a backup, an export and a reset, and never ignores an ACL', async () => {
    const base = folderWith({});
    const first = await start({ authentication });
    const root = await as(first, 'root');
    for (const topic of ['open', 'closed']) await autoCreate(root, topic);
    await addUser(root, 'kept');
    await addAcls(root, allow('kept', 'write', '*'), deny('kept', 'write', 'closed'));
    await setQuota(root, { user: 'kept' }, 'consumer_byte_rate', 7);
    await runCli(first, ['backup', join(base, 'backup'), '--token', `root~${password}`]);
    for (const [command, file, store] of [
      ['import', 'backup', 'a'],
      ['export', 'export', 'a'],
      ['import', 'export', 'b'],
    ] as const)
      expect(
        (await runCli(first, ['store', command, join(base, file), '--store-path', join(base, store)])).error,
      ).toBe('');
    const folder = join(base, 'b');
    await expect(start({}, { folder })).rejects.toThrow('The store was used with users');
    await expect(start({ authentication: { enable: false } }, { folder })).rejects.toThrow(
      'The store has Kafka ACLs',
    );
    const second = await start({ authentication, testApi: { enable: true } }, { folder });
    await second.testApi!.reset({});
    const admin = await as(second, 'root');
    const kept = await as(second, 'kept');
    await autoCreate(admin, 'open');
    expect([await write(kept, 'open'), await write(kept, 'closed')]).toEqual([0, NO_TOPIC]);
    expect((await admin.call('DescribeClientQuotas', 1, {})).entries).toMatchObject([
      { values: [{ value: 7 }] },
    ]);
  });
});

describe('a broker without access rules', { timeout: 120_000 }, () => {
  it('has ACLs with the authorizer, and believes no name without a proof', async () => {
    const running = await start({ connectors: { kafka: FIXTURE } }, { alone: false });
    const anonymous = await wireOf(running);
    await autoCreate(anonymous, 'a');
    await addUser(anonymous, 'ann');
    const ann = await as(running, 'ann');
    expect([await write(ann, 'a'), await addUser(ann, 'bob')]).toEqual([NO_TOPIC, NO_CLUSTER]);
    await addAcls(anonymous, allow('ann', 'write', 'a'));
    expect(await write(ann, 'a')).toBe(0);
    expect((await logInWithPlain(await wireOf(running), 'ann', 'any')).errorCode).toBe(NO_LOGIN);
  });

  it('has no super user by default, and enforces a declared ACL without a switch', async () => {
    const acl = { resourceType: 'topic', resourceName: 'a', allow: ['Write'] } as const;
    const kafka = {
      topics: [{ name: 'a' }],
      // Importers mark their entries like this.
      acls: [{ ...acl, principal: 'User:ann', optional: true }],
    };
    const users = ['ann', 'viewer'].map((name) => ({ name, password }));
    const running = await start({ connectors: { kafka: { ...kafka, users } } });
    const [ann, viewer] = [await as(running, 'ann'), await as(running, 'viewer')];
    expect([await write(ann, 'a'), await write(viewer, 'a')]).toEqual([0, NO_TOPIC]);
    const anonymous = await wireOf(await start({ connectors: { kafka } }));
    expect([await write(anonymous, 'a'), await addUser(anonymous, 'bob')]).toEqual([NO_TOPIC, NO_CLUSTER]);
  });

  it('refuses an ACL for a user who is a super user only by default', async () => {
    const users = ['fixture', 'app'].map((name) => ({ name, password }));
    const fixture = await as(await start({ connectors: { kafka: { ...FIXTURE, users } } }), 'fixture');
    expect(await addAcls(fixture, deny('app', 'all', 'a'), deny('other', 'all', 'a'))).toEqual([
      ErrorCode.INVALID_REQUEST,
      0,
    ]);
  });

  it('names the setting that refuses a login, and the tool that manages its users', async () => {
    const log = warningLog();
    const running = await start({ connectors: { kafka: { authorizer: true } } }, { log });
    await logInWithScram(await wireOf(running), 'gone', password);
    expect.soft(log.text).toContain('because of the setting CONNECTORS_KAFKA_AUTHORIZER');
    expect((await runCli(running, ['users', 'list'])).error).toContain('SCRAM users with the admin client');
  });

  it('takes no claimed name for a super user', async () => {
    const wire = await wireOf(await start({ connectors: { kafka: { superUsers: 'User:admin' } } }));
    await logInWithPlain(wire, 'admin', 'any');
    expect(await addUser(wire, 'ann')).toBe(NO_CLUSTER);
  });

  it('refuses an ACL that could lock everyone out', async () => {
    const wire = await wireOf(
      await start({ connectors: { kafka: { authorizer: true, allowEveryoneIfNoAclFound: true } } }),
    );
    expect(await addAcls(wire, allow('a', 'read', 'a'), deny('*', 'all', '', CLUSTER))).toEqual([
      0,
      ErrorCode.INVALID_REQUEST,
    ]);
  });

  it('throttles producers and consumers by their most specific quota', async () => {
    const clock = new ManualClock();
    const quotas = { users: [{ name: 'fixed', bytesPerSecond: 5 }] };
    const wire = await wireOf(await start({ quotas, connectors: { kafka: FIXTURE } }, { clock }));
    const records = batchOf(['x'.repeat(3000)]);
    const waited = async (response: Promise<{ throttleTimeMs: number }>) => {
      const { throttleTimeMs } = await response;
      clock.advance(throttleTimeMs);
      return throttleTimeMs;
    };
    const send = () =>
      waited(wire.call('Produce', 11, { acks: 1, topicData: [{ name: 'a', partitionData: [{ records }] }] }));
    await autoCreate(wire, 'a');
    await setQuota(wire, { 'client-id': null }, 'producer_byte_rate', 1000);
    expect(await send()).toBe(records.length - 1000);
    await setQuota(wire, { user: 'ANONYMOUS', 'client-id': 'wire-test' }, 'producer_byte_rate', 500);
    expect(await send()).toBe(2 * records.length - 1000);
    await setQuota(wire, { user: null }, 'consumer_byte_rate', 1000);
    const receive = () =>
      waited(wire.call('Fetch', 12, { topics: [{ topic: 'a', partitions: [{ partitionMaxBytes: 1e6 }] }] }));
    expect(await receive()).toBe(records.length - 1000);
    await setQuota(wire, { user: null }, 'consumer_byte_rate');
    expect(await receive()).toBe(0);
    expect(await setQuota(wire, { user: 'fixed' }, 'producer_byte_rate', 9)).toBe(ErrorCode.POLICY_VIOLATION);
  });

  it('asks a client to log in again, and closes the connection of one that does not', async () => {
    const clock = new ManualClock();
    const running = await start({ connectors: { kafka: { connectionsMaxReauthMs: 5_000 } } }, { clock });
    const bearer = await wireOf(running);
    const claims = Buffer.from(JSON.stringify({ sub: 'a', exp: clock.now() / 1000 + 3 })).toString(
      'base64url',
    );
    await bearer.call('SaslHandshake', 1, { mechanism: 'OAUTHBEARER' });
    const authBytes = Buffer.from(`n,,\u0001auth=Bearer e30.${claims}.\u0001\u0001`);
    expect((await bearer.call('SaslAuthenticate', 2, { authBytes })).sessionLifetimeMs).toBe(3_000);
    const wire = await wireOf(running);
    expect((await logInWithPlain(wire, 'a', 'b')).sessionLifetimeMs).toBe(5_000);
    clock.advance(5_001);
    await logInWithPlain(wire, 'a', 'b');
    await wire.call('Metadata', 12, {});
    await expect(bearer.call('Metadata', 12, {})).rejects.toThrow('closed');
  });
});
