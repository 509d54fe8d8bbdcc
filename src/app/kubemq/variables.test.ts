import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { KUBEMQ_PAGE_FILE, kubemqPage } from '../../../scripts/kubemq-page.ts';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { configFrom, readConfig, unknownVariables, type ConfigInput } from '../read-config.ts';
import { SETTINGS } from '../settings.ts';
import { KUBEMQ_VARIABLES } from './variables.ts';
import { volumeWarnings } from './volume.ts';

type Variables = Record<string, string>;

const ROWS = Object.values(KUBEMQ_VARIABLES).flat();
const KEY = { accessKeyId: 'shop', secretAccessKey: 'hunter2' };
const USERS = { AUTHENTICATION_ENABLE: 'true', AUTHENTICATION_USERS: '[{"name":"a","password":"password"}]' };
const ADDRESSES = { CONNECTORSMQTT_MAPPING: 'kubemq', CONNECTORS_AMQP10_DEFAULT_DIALECT: 'kubemq' };

function read(environment: Variables, input: Partial<ConfigInput> = {}) {
  return readConfig({ flags: new Map(), environment, all: true, ...input });
}

function written(text: string): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'config.yaml');
  writeFileSync(file, text);
  return file;
}

describe("the table of KubeMQ's variables", () => {
  it('is documented as it is (`npm run generate -- settings`)', async () => {
    expect(readFileSync(KUBEMQ_PAGE_FILE, 'utf8')).toBe(await kubemqPage());
  });

  it('refers only to settings that exist, and calls none of them unsupported', () => {
    const own = SETTINGS.flatMap((one) => [one.environment, ...one.otherEnvironments]);
    const referred = ROWS.flatMap((row) => {
      if (row.kind === 'unsupported') return row.advice.match(/(?<=`)[A-Z][A-Z\d_]+(?=[`=])/g) ?? [];
      return row.kind === 'same' ? row.names : [row.to];
    });
    expect(referred.filter((name) => !own.includes(name))).toEqual([]);
    const ignored = ROWS.flatMap((row) => (row.kind === 'unsupported' && !row.countsEmpty ? row.names : []));
    expect(ignored.filter((name) => own.includes(name))).toEqual([]);
  });

  it('explains each unsupported variable once, without its value', async () => {
    const names = ROWS.flatMap((row) => (row.kind === 'unsupported' && !row.isSilent ? row.names : []));
    const environment = Object.fromEntries(names.map((name) => [name.replaceAll('*', 'X'), 'hunter2']));
    const tls = { SECURITY_CERT_FILENAME: 'a', SECURITY_KEY_FILENAME: 'b', SECURITY_CA_FILENAME: 'c' };
    const { warnings } = await read({
      ...environment,
      ...USERS,
      ...ADDRESSES,
      ...tls,
      AUTHORIZATION_POLICY_DATA: '[]',
    });
    expect(warnings.map((line) => line.split(' ')[2])).toEqual(Object.keys(environment));
    expect(warnings.join()).not.toContain('hunter2');
    expect(unknownVariables(environment)).toEqual([]);
  });
});

describe("KubeMQ's aliases", () => {
  it('take the values that its operator writes', async () => {
    const { config, warnings } = await read({
      LOG_LEVEL: '3',
      STORE_ENGINE: 'next',
      ...ADDRESSES,
      AUTHENTICATION_ENABLE: 'true',
      AUTHENTICATION_TYPE: 'oidc',
      AUTHENTICATION_CONFIG: btoa('{"issuer":"https://id.invalid","clientID":"mq","skipExpiryCheck":false}'),
      AUTHORIZATION_POLICY_DATA: btoa('[]'),
      API_BIND_ADDRESS: '0.0.0.0',
      CONNECTORS_HTTP_CORS_ALLOW_ORIGINS: 'https://shop.invalid',
      CONNECTORSCE_ENABLE: 'false',
      CONNECTORS_AWS_CREDENTIALS_DATA: JSON.stringify(KEY),
      CONNECTORS_SERVICE_BUS_ENABLE: 'false',
      CONNECTORS_AWS_BODY_LIMIT: '2M',
      CONNECTORS_GCP_PORT: '8086',
      CONNECTORS_AMQP_FRAME_MAX: '65536',
      CONNECTORS_KAFKA_MAX_CONNECTIONS: '0',
      CONNECTORS_KAFKA_OFFSETS_RETENTION_MINUTES: '2',
      CONNECTORS_KAFKA_DEFAULT_USER: 'ann',
      CONNECTORS_KAFKA_DEFAULT_PASS: 'a,b=c',
    });
    expect(warnings).toEqual([]);
    expect(config).toMatchObject({
      log: { level: 'warn' },
      store: { engine: 'disk' },
      authentication: { oidc: { issuer: 'https://id.invalid' }, jwtAudience: 'mq' },
      authorization: { policyData: '[]' },
      rest: { corsAllowOrigins: 'https://shop.invalid' },
      connectors: {
        ce: { enable: false },
        aws: { bodyBytesMax: 2_097_152 },
        pubSub: { port: 8086 },
        amqp: { maxFrameSize: 65_536 },
        kafka: {
          maxConnections: 1_000_000,
          offsetsRetentionMs: 120_000,
          users: [{ name: 'ann', password: 'a,b=c' }],
        },
      },
    });
  });

  it("give way to Polymq's names and bounds, with a warning", async () => {
    const { config, warnings } = await read(
      { CONNECTORS_GCP_PORT: '1', CONNECTORS_AMQP_FRAME_MAX: '4096', LOG_LEVEL: '0' },
      { files: [written('connectors: { pubSub: { port: 2 } }')], flags: new Map([['log.level', 'warn']]) },
    );
    expect(config).toMatchObject({ log: { level: 'warn' }, connectors: { pubSub: { port: 2 } } });
    expect(warnings).toEqual([
      expect.stringMatching(/GCP_PORT is 1\. connectors.pubSub.port .* counts/),
      expect.stringMatching(/FRAME_MAX .*8192/),
    ]);
  });

  it.each([
    JSON.stringify(KEY),
    JSON.stringify([KEY]),
    btoa(JSON.stringify([KEY])).replace(/.{20}/g, '$&\n'),
    '\ufeff[{"AccessKeyID":"shop","SecretAccessKey":"hunter2"}]\r\n',
  ])('read the AWS keys %j, even beside an empty list in the file', async (text) => {
    const file = written('connectors: { aws: { credentials: [] } }');
    const { config } = await read({ CONNECTORS_AWS_CREDENTIALS_DATA: text }, { files: [file] });
    expect(config.connectors.aws.credentials).toEqual([KEY]);
  });
});

describe('a variable that guards a port in KubeMQ', () => {
  it.each<[string, string, Variables?]>([
    ['CONNECTORS_AWS_CREDENTIALS_DATA', 'shop:hunter2'],
    ['CONNECTORS_AWS_CREDENTIALS_DATA', '{"shop":"hunter2"}'],
    ['CONNECTORS_AWS_CREDENTIALS_DATA', JSON.stringify({ ...KEY, accessKeyId: 'a hunter2' })],
    ['CONNECTORS_AWS_CREDENTIALS_DATA', 'null'],
    ['CONNECTORS_AWS_CREDENTIALS_DATA', btoa(JSON.stringify({ ...KEY, secretAccessKey: 'Latin-1 grün' }))],
    ['CONNECTORS_AWS_CREDENTIALS_DATA', '[]'],
    ['CONNECTORS_AMQP_CREDENTIALS_DATA', 'hunter2'],
    ['CONNECTORS_KAFKA_DEFAULT_PASS', 'hunter2'],
    ['CONNECTORS_KAFKA_SASL_MECHANISMS', 'PLAIN'],
    ['CONNECTORS_KAFKAO_AUTH_BEARER_ISSUER', 'https://id.invalid'],
    ['CONNECTORS_KAFKA_OAUTH_BEARER_ISSUER', 'https://id.invalid'],
    ['CONNECTORSCE_ENABLE', 'never'],
    ['GRPC_SECURITY_TLS_MODE', 'tls'],
    ['REST_SECURITY_TLS_MODE', 'mtls'],
    ['GRPC_SECURITY_CA_FILE', 'ca.pem'],
    ['REST_SECURITY_CA_FILE', 'ca.pem', { SECURITY_CERT_FILENAME: 'a', SECURITY_KEY_FILENAME: 'b' }],
    ['CONNECTORSMQTT_REQUIRE_AUTH', 'true'],
    ['CONNECTORSMQTT_PASSWORD', 'hunter2'],
    ['CONNECTORS_GRPC_SECURITY_TLS_MODE', 'tls'],
    ['CONNECTORSMQTT_TLS_CERT_FILE', 'cert.pem'],
    ['CONNECTORS_STOMP_AUTH_ENABLE', 'true'],
    ['API_AUTH_PASSWORD', 'hunter2'],
    ['AUTHENTICATION_CONFIG', '{"issuer":"https://id.invalid"}'],
    ['AUTHORIZATION_URL', 'https://rules.invalid', { AUTHORIZATION_ENABLE: 'true' }],
    ['API_AUTH_ENABLE', 'true'],
    ['API_AUTH_ENABLE', 'true', { POLYMQ_PROFILE: 'dev', POLYMQ_HOST: '0.0.0.0' }],
    ['API_ENABLE', 'false'],
    ['API_BIND_ADDRESS', '127.0.0.1', USERS],
    ['AUTHORIZATION_URL', 'https://rules.invalid'],
    ['CONFIG', btoa('authentication:\n  enable: true\n')],
    ['CONFIG', btoa('[[Connectors.Kafka.Credentials]]\n')],
    ['CONFIG', 'not-mounted.toml'],
  ])('%s=%s stops the start, but no offline command', async (name, value, others = {}) => {
    const environment = { [name]: value, ...others };
    const reading = read(environment);
    await expect(reading).rejects.toThrow(new RegExp(`^${name}: `));
    await expect(reading).rejects.not.toThrow('hunter2');
    await read(environment, { isOffline: true });
  });

  it.each<Variables>([
    { API_AUTH_ENABLE: 'true', ...USERS },
    { API_AUTH_ENABLE: 'false', API_ENABLE: 'true', CONFIG: 'Release', REST_CORS_ALLOW_CREDENTIALS: 'true' },
    { API_BIND_ADDRESS: '127.0.0.1', POLYMQ_HOST: 'localhost' },
    { API_ENABLE: 'false', CONFIG: 'app.yaml', POLYMQ_PROFILE: 'dev' },
    { CONNECTORS_KAFKA_SASL_MECHANISMS: 'PLAIN', CONNECTORS_KAFKA_ENABLE: 'false' },
    { CONNECTORS_KAFKA_SASL_MECHANISMS: 'PLAIN', CONNECTORS_KAFKA_USERS: 'a=b' },
    {
      GRPC_SECURITY_TLS_MODE: 'none',
      GRPC_SECURITY_CERT_FILE: 'cert.pem',
      CONNECTORS_STOMP_AUTH_ENABLE: 'false',
    },
    { CONNECTORS_STOMP_AUTH_ENABLE: 'true', ...USERS },
    { CONNECTORS_AWS_CREDENTIALS: 'a=b', CONNECTORS_REST_CORS_ALLOW_CREDENTIALS: 'true' },
  ])('does not stop it with %j', async (environment) => {
    await expect(read(environment)).resolves.toBeDefined();
  });

  it("tells KubeMQ's file in CONFIG from Polymq's own and from another program's", async () => {
    const file = written('api:\n  port: 1\n');
    await expect(read({ CONFIG: file })).rejects.toThrow(/^CONFIG: /);
    expect((await read({ CONFIG: file }, { files: [file] })).warnings).toEqual([]);
    expect((await read({ CONFIG: written('theme: dark') })).warnings).toEqual([]);
  });

  it('warns that an empty MQTT port stays open', async () => {
    const { warnings } = await read({ CONNECTORSMQTT_WS_PORT: '', CONNECTORSMQTT_PORT: '1', ...ADDRESSES });
    expect(warnings).toEqual([expect.stringMatching(/WS_PORT .* does not close/)]);
  });
});

describe('the older variables of TLS', () => {
  const tlsOf = (api: string, name = 'server'): Variables => ({
    [`${api}_SECURITY_TLS_MODE`]: 'tls',
    [`${api}_SECURITY_CERT_FILE`]: `${name}.crt`,
    [`${api}_SECURITY_KEY_FILE`]: `${name}.key`,
  });

  it.each([tlsOf('GRPC'), tlsOf('REST'), { ...tlsOf('GRPC'), ...tlsOf('REST') }])(
    '%j turn TLS on',
    async (environment) => {
      const { config, warnings } = await read(environment);
      expect(config.security).toMatchObject({ certFilename: 'server.crt', keyFilename: 'server.key' });
      expect(warnings).toEqual([]);
    },
  );

  it('take the certificate and the key of one API, and say so', async () => {
    const { config, warnings } = await read({ ...tlsOf('REST', 'rest'), ...tlsOf('GRPC', 'grpc') });
    expect(config.security).toMatchObject({ certFilename: 'grpc.crt', keyFilename: 'grpc.key' });
    expect(warnings).toEqual([
      expect.stringMatching(/GRPC_SECURITY_CERT_FILE counts/),
      expect.stringMatching(/GRPC_SECURITY_KEY_FILE counts/),
    ]);
  });

  it('say that an API without TLS gets it too', async () => {
    const { warnings } = await read({ ...tlsOf('GRPC'), REST_SECURITY_TLS_MODE: 'none' });
    expect(warnings).toEqual([expect.stringMatching(/REST_SECURITY_TLS_MODE .*SECURITY_ALLOW_PLAIN/)]);
  });
});

it.each<[Variables, string, string]>([
  [{ CONNECTORSMQTT_ENABLE: 'true' }, 'kubemq', 'rabbitmq'],
  [{ CONNECTORS_AMQP10_ENABLE: 'true', CONNECTORS_GRPC_ENABLE: 'true' }, 'standard', 'kubemq'],
  [{ CONNECTORS_AMQP10_DEFAULT_PATTERN: 'queues', POLYMQ_PROFILE: 'dev' }, 'kubemq', 'kubemq'],
  [
    {
      CONNECTORSMQTT_MAPPING: 'standard',
      CONNECTORS_AMQP10_DEFAULT_DIALECT: 'rabbitmq',
      POLYMQ_PROFILE: 'dev',
    },
    'standard',
    'rabbitmq',
  ],
  [{ CONNECTORS_MQTT_ENABLE: 'true', CONNECTORS_AMQP10_ENABLE: 'true' }, 'standard', 'rabbitmq'],
  [{ CONNECTORS_REST_ENABLE: 'false', POLYMQ_PROFILE: 'dev' }, 'standard', 'rabbitmq'],
])(
  "with %j, MQTT's addresses are %s, and those of AMQP 1.0 %s",
  async (environment, mapping, defaultDialect) => {
    const { config } = await read(environment, { all: false });
    expect(config.connectors).toMatchObject({ mqtt: { mapping }, amqp10: { defaultDialect } });
  },
);

describe("a volume at KubeMQ's path", () => {
  const anonymous = `/var/lib/docker/volumes/${'5f'.repeat(32)}/_data`;
  const named = '/var/lib/docker/volumes/messages/_data';

  it.each<[Variables, string, boolean]>([
    [{ '/store': named, '/data': anonymous }, '/data', true],
    [{ '/kubemq/store': '/' }, '/data', true],
    [{ '/store': named }, '/store-2', true],
    [{ '/store': named, '/data': anonymous }, '/store/polymq', false],
    [{ '/store': named, '/data': `${named}-2` }, '/data', false],
    [{ '/data': anonymous }, '/data', false],
  ])('with the mounts %j and the store in %s is worth a warning: %s', (mounts, path, warns) => {
    const lines = Object.entries({ '/': '/', ...mounts }).map(
      ([folder, source]) => `9 1 8:1 ${source} ${folder} rw - ext4 /dev/sda1 rw\n`,
    );
    expect(volumeWarnings(configFrom({ store: { path } }), lines.join(''))).toHaveLength(warns ? 1 : 0);
  });
});
