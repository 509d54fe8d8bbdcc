import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { isolationOf } from '../ops/security/exposure.ts';
import { SECURED_SETTINGS } from './cli/security/secured-setup.ts';
import { configFrom, readConfig, type ConfigOverrides } from './read-config.ts';
import { DESCRIPTORS, valueAt } from './serving/connectors.ts';

const THREE_WAYS_OUT = /^POLYMQ_HOST: .*`polymq secure`.*AUTHENTICATION_ENABLE=false.*`polymq dev`/;
const mutualTls = { certData: 'certificate', keyData: 'key', caData: 'authority' };
const LOGINS: Record<string, NonNullable<ConfigOverrides['authentication']>> = {
  USERS: { users: [{ name: 'admin', password: 'a-long-password', admin: true }] },
  JWT_CONFIG_KEY: { jwtConfig: { key: 'k'.repeat(32) } },
  JWT_CONFIG_FILE_PATH: { jwtConfig: { filePath: 'key.txt' } },
  OIDC_ISSUER: { oidc: { issuer: 'https://login.example.com', clientId: 'console' } },
};
const POLICIES = { POLICY_DATA: { policyData: '[]' }, FILE_PATH: { filePath: 'policy.yaml' } };

function read(environment: Record<string, string>, fileText?: string) {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = join(folder.path, 'polymq.yaml');
  if (fileText !== undefined) writeFileSync(file, fileText);
  return readConfig({
    flags: new Map(),
    environment,
    all: false,
    ...(fileText !== undefined && { files: [file] }),
  });
}

describe('without logins', () => {
  const unguarded: ConfigOverrides[] = [
    {},
    { authorization: { policyData: '[]' } },
    { connectors: { amqp: { enable: true, users: [{ name: 'shop', password: 'secret' }] } } },
    { security: { certData: 'certificate', keyData: 'key' } },
    { security: { ...mutualTls, clientCert: 'optional' } },
    { security: { ...mutualTls, allowPlain: true } },
  ];

  it.each(unguarded)('%j listens on loopback, and refuses any other host', (overrides) => {
    expect(configFrom(overrides).host).toBe('localhost');
    // Docker maps a container's host name to its network address, also if the name ends with `.localhost`.
    for (const host of ['0.0.0.0', '::', '192.168.1.5', 'broker.example', 'broker.localhost'])
      expect(() => configFrom({ ...overrides, host })).toThrow(THREE_WAYS_OUT);
    for (const host of ['127.0.0.1', '127.0.0.2', '::1', 'localhost'])
      expect(configFrom({ ...overrides, host }).host).toBe(host);
  });

  it.each<ConfigOverrides>([{ authentication: { enable: false } }, { profile: 'dev' }])(
    '%j allows another host, but does not choose one',
    (overrides) => {
      expect(configFrom(overrides).host).toBe('localhost');
      expect(configFrom({ ...overrides, host: '0.0.0.0' }).host).toBe('0.0.0.0');
    },
  );

  it.each([
    [{ AUTHENTICATION_ENABLE: '' }, undefined],
    [{ AUTHENTICATION_ENABLED: 'false' }, undefined],
    [{ AUTHENTICATION_USERS: '[]', AUTHENTICATION_JWT_CONFIG_KEY: '' }, undefined],
    [{}, 'authentication:\n  enable:\n'],
    [{}, '# authentication: { enable: false }\n'],
  ])('%j with the file %j is no choice to stay open', async (environment, file) => {
    await expect(read({ POLYMQ_HOST: '0.0.0.0', ...environment }, file)).rejects.toThrow(THREE_WAYS_OUT);
  });

  it.each(['', '\n  \n'])('the empty file %j stops the start, except in `dev`', async (text) => {
    await expect(read({}, text)).rejects.toThrow(/polymq\.yaml is empty/);
    expect((await read({ POLYMQ_PROFILE: 'dev' }, text)).config.profile).toBe('dev');
  });

  it('a command that opens no port runs with any host', async () => {
    const environment = { POLYMQ_HOST: '0.0.0.0' };
    const { config } = await readConfig({ flags: new Map(), environment, all: false, isOffline: true });
    expect(config.host).toBe('0.0.0.0');
  });

  it("the image's host stops the start too, and gives way to the file's", async () => {
    const image = { POLYMQ_SERVE_HOST: '0.0.0.0' };
    await expect(read(image)).rejects.toThrow(THREE_WAYS_OUT);
    expect((await read({ ...image, AUTHENTICATION_ENABLE: 'false' })).config.host).toBe('0.0.0.0');
    expect((await read(image, 'host: 127.0.0.1')).config.host).toBe('127.0.0.1');
  });

  it.each<NonNullable<ConfigOverrides['authentication']>>([
    { enable: true },
    { metrics: true },
    { jwtAudience: 'polymq' },
    { jwtIssuer: 'https://login.example.com' },
  ])('%j stops the start', (authentication) => {
    expect(() => configFrom({ authentication })).toThrow('there is nothing to check a login with');
  });
});

describe.each(Object.entries(LOGINS))('AUTHENTICATION_%s', (name, authentication) => {
  it('turns logins on, with all guards that `polymq secure` writes', () => {
    const config = configFrom({ authentication });
    const ofProtocols = DESCRIPTORS.flatMap(({ recommended = {} }) => Object.keys(recommended));
    const guards = Object.entries(SECURED_SETTINGS).filter(([key]) => !ofProtocols.includes(key));
    const inForce = { ...config, authorization: { isolateUsers: isolationOf(config) !== 'off' } };
    expect(guards.map(([key]) => [key, valueAt(inForce, key.split('.'))])).toEqual(guards);
    expect(config.host).toBe('0.0.0.0');
  });

  it('turns logins on in `dev`, which stays on loopback', () => {
    const config = configFrom({ profile: 'dev', authentication, connectors: { aws: { enable: false } } });
    expect([config.authentication.enable, config.host]).toEqual([true, 'localhost']);
  });

  it('leaves a default that is set as it is', () => {
    const config = configFrom({ host: '::1', authentication: { ...authentication, metrics: false } });
    expect([config.authentication.metrics, config.host]).toEqual([false, '::1']);
  });

  it('is refused beside AUTHENTICATION_ENABLE=false', () => {
    expect(() => configFrom({ authentication: { ...authentication, enable: false } })).toThrow(
      `AUTHENTICATION_${name}: is set, but AUTHENTICATION_ENABLE=false`,
    );
  });
});

it('required client certificates count as logins for the host', () => {
  expect(configFrom({ security: mutualTls }).host).toBe('0.0.0.0');
});

describe.each(Object.entries(POLICIES))('AUTHORIZATION_%s', (name, authorization) => {
  it.each(['serve', 'dev'] as const)('is enforced in `%s`', (profile) => {
    expect(configFrom({ profile, authorization }).authorization.enable).toBe(true);
  });

  it('is refused beside AUTHORIZATION_ENABLE=false', () => {
    expect(() => configFrom({ authorization: { ...authorization, enable: false } })).toThrow(
      `AUTHORIZATION_${name}: is set, but AUTHORIZATION_ENABLE=false`,
    );
  });
});

it.each<[string, ConfigOverrides, string]>([
  ['an open broker', {}, 'off'],
  ['`dev`', { profile: 'dev' }, 'off'],
  ['a policy over names that clients choose', { authorization: { policyData: '[]' } }, 'off'],
  ['required certificates', { security: mutualTls }, 'by-default'],
  ['certificates that name nobody', { security: { ...mutualTls, certIdentity: false } }, 'off'],
  ['optional certificates', { security: { ...mutualTls, clientCert: 'optional' } }, 'off'],
  ['users and `false`', { authentication: LOGINS['USERS']!, authorization: { isolateUsers: false } }, 'off'],
  ['users and `true`', { authentication: LOGINS['USERS']!, authorization: { isolateUsers: true } }, 'chosen'],
])('the isolation of users with %s', (_name, overrides, isolation) => {
  expect(isolationOf(configFrom(overrides))).toBe(isolation);
});
