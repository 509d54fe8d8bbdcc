import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { banner } from '../../../src/app/dev/banner.ts';
import { readConfig, unknownVariables } from '../../../src/app/read-config.ts';
import { folderWith, startDev } from '../../support/broker/dev.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { connected, kafkaOf, wireOf } from './kafka-server.ts';
import { scramCredential } from '../../support/protocol-helpers/kafka-logins.ts';

type Variables = Readonly<Record<string, string>>;

/** What the dev image sets. */
const IMAGE = { POLYMQ_PROFILE: 'dev', POLYMQ_DEV_HOST: '0.0.0.0' };
const APACHE = {
  CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw',
  KAFKA_NODE_ID: '7',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_LISTENERS: 'CONTROLLER://:9093,INSIDE://broker:19092,OUTSIDE://0.0.0.0:9092',
  KAFKA_ADVERTISED_LISTENERS: 'OUTSIDE://localhost:32768, INSIDE://broker:19092',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT',
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '7@broker:9093',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'INSIDE',
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1',
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1',
  KAFKA_LOG_DIRS: '/var/lib/kafka/data',
  KAFKA_HEAP_OPTS: '-Xmx256m',
  KAFKA_DELETE_TOPIC_ENABLE: 'true',
  KAFKA_LOG_CLEANUP_POLICY: 'delete',
};

const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required';

async function read(variables: Variables) {
  const environment = { ...IMAGE, ...variables };
  const { config, warnings } = await readConfig({ flags: new Map(), environment, all: true });
  const { kafka } = config.connectors;
  const listeners = kafka.listeners.map(
    (one) => `${one.name} ${one.port} ${one.protocol} ${one.advertisedHost ?? ''}:${one.advertisedPort}`,
  );
  return { kafka, listeners, warnings: [...warnings, ...unknownVariables(environment)] };
}

describe("the variables of Kafka's images", () => {
  it('pair listeners by name, leave out the controller and accept harmless settings quietly', async () => {
    expect(await read(APACHE)).toMatchObject({
      kafka: { nodeId: 7, clusterId: APACHE.CLUSTER_ID },
      listeners: ['INSIDE 19092 PLAINTEXT broker:19092', 'OUTSIDE 9092 PLAINTEXT localhost:32768'],
      warnings: [],
    });
  });

  it.each<[string, Variables, string]>([
    ['Confluent', { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092' }, '29092 PLAINTEXT kafka:29092'],
    ['Bitnami', { KAFKA_CFG_ADVERTISED_LISTENERS: 'PLAINTEXT://kafka:29092' }, '9092 PLAINTEXT kafka:29092'],
    [
      'Bitnami with KRaft',
      { KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093' },
      '9092 PLAINTEXT :9092',
    ],
    [
      'wurstmeister',
      { KAFKA_ADVERTISED_HOST_NAME: 'kafka', KAFKA_ADVERTISED_PORT: '1' },
      '9092 PLAINTEXT kafka:1',
    ],
    ['IPv6, in quotes', { KAFKA_ADVERTISED_LISTENERS: '"plaintext://[::1]:1"' }, '1 PLAINTEXT ::1:1'],
  ])('fill in the missing list: %s', async (_, variables, listener) => {
    expect(await read(variables)).toMatchObject({ listeners: [`PLAINTEXT ${listener}`], warnings: [] });
  });

  it("set the connector's defaults and declare topics", async () => {
    const { kafka, warnings } = await read({
      KAFKA_NUM_PARTITIONS: '2',
      KAFKA_CFG_NUM_PARTITIONS: '3',
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'FALSE',
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: '100',
      KAFKA_MESSAGE_MAX_BYTES: '2000000',
      KAFKA_LOG_RETENTION_HOURS: '1',
      KAFKA_LOG_RETENTION_MINUTES: '2',
      KAFKA_CREATE_TOPICS: 'orders:3:1, state:1:1:compact,plain',
    });
    expect(warnings).toEqual([]);
    expect(kafka).toMatchObject({
      numPartitions: 3,
      autoCreateTopicsEnable: false,
      groupInitialRebalanceDelayMs: 100,
      maxMessageBytes: 2_000_000,
      retentionMs: 120_000,
      topics: [
        { name: 'orders', partitions: 3 },
        { configs: { 'cleanup.policy': 'compact' } },
        { name: 'plain' },
      ],
    });
    expect(await read({ KAFKA_MESSAGE_MAX_BYTES: '200000000' })).toMatchObject({
      kafka: { maxMessageBytes: 100 * 2 ** 20 },
      warnings: [expect.stringContaining('is used instead')],
    });
    expect((await read({ KAFKA_LOG_RETENTION_HOURS: '-1' })).kafka.retentionMs).toBe(-1);
  });

  it("leave a client's and Kubernetes' variables alone", async () => {
    const shell = {
      KAFKA_BROKERS: 'a:9092',
      KAFKA_PORT: 'tcp://10.0.0.1:9092',
      KAFKA_PORT_9092_TCP_ADDR: '10.0.0.1',
      KAFKA_UI_SERVICE_HOST: '10.0.0.2',
    };
    const client = {
      KAFKA_SSL_CA: 'ca.pem',
      KAFKA_ORDERS_TOPIC: 'x',
      KAFKA_CLUSTER_ID: 'lkc-1',
      CLUSTER_ID: 'eks',
    };
    expect(await read({ ...shell, ...client })).toEqual(await read({}));
    expect(await read({ ...shell, ...APACHE })).toEqual(await read(APACHE));
  });

  it.each<[Variables, string]>([
    [
      { KAFKA_NUM_PARTITIONS: 'many' },
      'KAFKA_NUM_PARTITIONS is ignored, because as CONNECTORS_KAFKA_NUM_PARTITIONS it must be',
    ],
    [
      { KAFKA_NUM_PARTITIONS: '2', CONNECTORS_KAFKA_NUM_PARTITIONS: '3' },
      'CONNECTORS_KAFKA_NUM_PARTITIONS is set',
    ],
    [{ KAFKA_LOG_CLEANUP_POLICY: 'compact' }, 'KAFKA_LOG_CLEANUP_POLICY: Polymq has no such setting'],
    [{ ...APACHE, KAFKA_SOMETHING_NEW: '1' }, 'KAFKA_SOMETHING_NEW: Polymq has no such setting'],
    [
      { KAFKA_CFG_AUTHORIZER_CLASS_NAME: 'x' },
      "KAFKA_CFG_AUTHORIZER_CLASS_NAME: Polymq has only Kafka's standard authorizer",
    ],
    [{ KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:1,2@b:1' }, 'joins no cluster'],
    [{ KAFKA_LISTENERS: 'localhost:9092' }, 'does not have the form NAME://host:port'],
    [
      { KAFKA_LISTENERS: 'PLAINTEXT://:1,SSL://:2' },
      'SSL stays closed. It uses SSL, which needs a certificate',
    ],
    [{ KAFKA_LISTENERS: 'PLAINTEXT://:1,OTHER://:2' }, 'OTHER stays closed. It has none of the protocols'],
    [{ KAFKA_LISTENERS: 'PLAINTEXT://:1,PLAINTEXT://:2' }, 'has the name of an earlier one'],
    [{ KAFKA_LISTENERS: 'PLAINTEXT://localhost:1' }, 'is bound to 0.0.0.0 (POLYMQ_HOST), not to localhost'],
    [
      { KAFKA_LISTENERS: 'PLAINTEXT://:1', KAFKA_ADVERTISED_LISTENERS: 'X://a:1' },
      'no listener has that name',
    ],
    [{ KAFKA_LISTENERS: 'SASL_PLAINTEXT://:1' }, 'passwords are not checked'],
    [{ KAFKA_LISTENERS: 'SASL_PLAINTEXT://:1', KAFKA_SASL_JAAS_CONFIG: `${SCRAM_MODULE};` }, 'admit nobody'],
    [{ KAFKA_CREATE_TOPICS: 'fine:1:1,a/b:1:1' }, "'a/b:1:1' is not created"],
    [
      { KAFKA_LISTENERS: 'PLAINTEXT://:1', POLYMQ_PROFILE: '' },
      'only `polymq dev` reads it. Set CONNECTORS_KAFKA_LISTENERS',
    ],
  ])('give one warning, and no error, for %j', async (variables, text) => {
    expect((await read(variables)).warnings).toEqual([expect.stringContaining(text)]);
  });

  it.each<Variables>([
    { KAFKA_LISTENERS: 'SSL://:9092' },
    {
      KAFKA_LISTENERS: 'SSL://:9092',
      KAFKA_SSL_CLIENT_AUTH: 'required',
      SECURITY_CERT_FILENAME: 'a',
      SECURITY_KEY_FILENAME: 'b',
    },
    { KAFKA_LISTENERS: 'PLAINTEXT://:9092', KAFKA_AUTHORIZER_CLASS_NAME: 'org.example.OpaAuthorizer' },
  ])('keep Kafka closed if %j would have guarded it', async (variables) => {
    const { kafka, warnings } = await read(variables);
    expect([kafka.enable, warnings.join('\n')]).toEqual([
      false,
      expect.stringContaining('Kafka stays closed'),
    ]);
  });

  it.each<Variables>([
    { KAFKA_OPTS: '-Djava.security.auth.login.config=missing.conf' },
    { KAFKA_SASL_OAUTHBEARER_JWKS_ENDPOINT_URL: 'https://id.invalid' },
  ])('admit nobody on a SASL listener whose logins %j would have checked', async (variables) => {
    const { kafka } = await read({ KAFKA_LISTENERS: 'SASL_PLAINTEXT://:1', ...variables });
    expect(kafka.listeners).toMatchObject([{ knownUsersOnly: true }]);
  });

  it('are not read while Kafka is off', async () => {
    expect((await read({ KAFKA_LISTENERS: 'x', CONNECTORS_KAFKA_ENABLE: 'false' })).warnings).toEqual([]);
  });

  it('give the users of JAAS variables, a JAAS file and Bitnami', async () => {
    const usersOf = async (variables: Variables): Promise<string> =>
      (await read({ KAFKA_LISTENERS: 'SASL_PLAINTEXT://:1', ...variables })).kafka.users
        .map(({ name, password }) => `${name}=${password}`)
        .join(' ');
    const module = 'a.PlainLoginModule required username="x" password="y" user_ann="a//\\"b" user_bob=c;';
    expect(await usersOf({ KAFKA_LISTENER_NAME_X_PLAIN_SASL_JAAS_CONFIG: module })).toBe('ann=a//"b bob=c');
    const folder = folderWith({
      jaas: `KafkaServer {\n// user_old="x"\n${module}\n};\nServer { user_zk="z"; };`,
    });
    expect(await usersOf({ KAFKA_OPTS: `-Djava.security.auth.login.config=${join(folder, 'jaas')}` })).toBe(
      'ann=a//"b bob=c',
    );
    const scram = folderWith({
      jaas: `KafkaServer {\n${SCRAM_MODULE}\nusername="shop" password="a;b";\n};\nKafkaClient { ${SCRAM_MODULE} username="c" password="d"; };`,
    });
    expect(await usersOf({ KAFKA_OPTS: `-Djava.security.auth.login.config=${join(scram, 'jaas')}` })).toBe(
      'shop=a;b',
    );
    expect(await usersOf({ KAFKA_CLIENT_USERS: 'a,b', KAFKA_CLIENT_PASSWORDS: '1,2' })).toBe('a=1 b=2');
    expect(await usersOf({ KAFKA_CFG_NODE_ID: '0' })).toBe('user=bitnami');
  });
});

describe('a broker with several listeners', () => {
  const LISTENERS = { ...APACHE, KAFKA_LISTENERS: 'INSIDE://:0,OUTSIDE://:0,CONTROLLER://:0' };

  it('answers Metadata and FindCoordinator with the address of the listener that was used', async () => {
    const { running } = await startDev(LISTENERS);
    const expected = {
      kafka: { host: 'broker', port: 19092 },
      'kafka-outside': { host: 'localhost', port: 32768 },
    };
    expect(running.addresses.map(({ name }) => name).filter((name) => name.startsWith('kafka'))).toEqual(
      Object.keys(expected),
    );
    for (const [listener, address] of Object.entries(expected)) {
      const wire = await KafkaWireClient.connect(running.address(listener).port);
      const node = { nodeId: 7, ...address };
      expect(await wire.call('Metadata', 12, { topics: [] })).toMatchObject({
        clusterId: APACHE.CLUSTER_ID,
        brokers: [node],
      });
      expect(await wire.call('FindCoordinator', 2, { key: 'group' })).toMatchObject(node);
      await wire.close();
    }
    // What Testcontainers' modules for Java wait for.
    expect(banner(running, {})).toMatch(/Transitioning from RECOVERY to RUNNING/);
    expect(banner(running, {})).toMatch(/\[KafkaServer id=\d+\] started/);
  });

  it('starts although the port of one is taken', async () => {
    const { port } = (await startDev()).running.address('kafka');
    const { logged } = await startDev({ ...LISTENERS, KAFKA_LISTENERS: `INSIDE://:0,OUTSIDE://:${port}` });
    expect(logged).toContainEqual(expect.stringContaining('The listener kafka-outside stays closed'));
  });

  it('requires a login on a listener without a protocol as soon as there are users', async () => {
    const { running } = await startDev({
      CONNECTORS_KAFKA_LISTENERS: '[{ "name": "main", "port": 0 }]',
      CONNECTORS_KAFKA_USERS: 'ann=secret',
    });
    await expect((await wireOf(running)).call('Metadata', 12, { topics: null })).rejects.toThrow(
      'closed before',
    );
  });

  it('requires a login on a SASL listener, and none on a PLAINTEXT one', async () => {
    const { running } = await startDev({
      KAFKA_LISTENERS: 'SASL_PLAINTEXT://:0,PLAINTEXT://:0',
      KAFKA_CLIENT_USERS: 'ann',
      KAFKA_CLIENT_PASSWORDS: 'secret',
      KAFKA_CREATE_TOPICS: 'orders:1:1',
    });
    const metadata = async (listener: string): Promise<unknown> => {
      const wire = await KafkaWireClient.connect(running.address(listener).port);
      return wire.call('Metadata', 12, { topics: null }).finally(() => wire.close());
    };
    await expect(metadata('kafka')).rejects.toThrow('closed before the response');
    expect(await metadata('kafka-plaintext')).toMatchObject({ topics: [{ name: 'orders' }] });
    const sasl = { mechanism: 'scram-sha-256', username: 'ann', password: 'secret' } as const;
    expect(await (await connected(kafkaOf(running, { sasl }).admin())).listTopics()).toEqual(['orders']);
    // Without an authorizer, a fixture may create users.
    const open = await KafkaWireClient.connect(running.address('kafka-plaintext').port);
    await open.call('AlterUserScramCredentials', 0, { upsertions: [scramCredential('bob', 'secret')] });
    await open.close();
    const asBob = kafkaOf(running, { sasl: { ...sasl, username: 'bob' } });
    expect(await (await connected(asBob.admin())).listTopics()).toEqual(['orders']);
  });

  it.each(['', 'username="shop" password="secret"'])(
    'admits only known users with a SCRAM module that has %j',
    async (account) => {
      const { running } = await startDev({
        KAFKA_LISTENERS: 'SASL_PLAINTEXT://:0,PLAINTEXT://:0',
        KAFKA_LISTENER_NAME_SASL_PLAINTEXT_SCRAM___SHA___256_SASL_JAAS_CONFIG: `${SCRAM_MODULE} ${account};`,
      });
      const sasl = { mechanism: 'scram-sha-256', username: 'shop', password: 'secret' } as const;
      const logIn = async (config: object): Promise<unknown> =>
        (await connected(kafkaOf(running, { ...config, retry: { retries: 0 } }).admin())).listTopics();
      const wire = await wireOf(running);
      await expect(wire.call('Metadata', 12, { topics: null })).rejects.toThrow('closed before the response');
      await expect(logIn({ sasl: { ...sasl, mechanism: 'plain', password: 'any' } })).rejects.toThrow(
        'Authentication failed',
      );
      if (account === '') {
        await expect(logIn({ sasl })).rejects.toThrow('Authentication failed');
        const open = await KafkaWireClient.connect(running.address('kafka-plaintext').port);
        await open.call('AlterUserScramCredentials', 0, { upsertions: [scramCredential('shop', 'secret')] });
        await open.close();
      }
      expect(await logIn({ sasl })).toEqual([]);
    },
  );

  it.each([
    ['true', 1],
    ['false', 0],
  ])('turns the authorizer on, with allow.everyone.if.no.acl.found=%s', async (allowsEveryone, visible) => {
    const { running } = await startDev({
      KAFKA_LISTENERS: 'PLAINTEXT://:0',
      KAFKA_AUTHORIZER_CLASS_NAME: 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      KAFKA_SUPER_USERS: 'User:admin;User:test',
      KAFKA_ALLOW_EVERYONE_IF_NO_ACL_FOUND: allowsEveryone,
      KAFKA_CREATE_TOPICS: 'orders',
    });
    expect(await (await connected(kafkaOf(running).admin())).listTopics()).toHaveLength(visible);
  });
});
