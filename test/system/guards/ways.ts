// Every way to give a broker a guard, each without its switch, and what another machine must then find.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SETTINGS } from '../../../src/app/settings.ts';
import { folderWith } from '../../support/broker/dev.ts';
import { programArguments } from '../../support/broker/process.ts';
import { TestAuthority } from '../../support/harness/certificates.ts';

export interface Given {
  /** Values by setting key. */
  readonly settings?: Readonly<Record<string, string>>;
  readonly configFile?: string;
  /** What a client must trust. */
  readonly authority?: string;
}

export interface Way {
  /**
   * - `no login`: the broker stays on loopback, and refuses to start on another address.
   * - `rules`: the same. If it is opened on purpose, the rules refuse the clients of the listeners in `refusedBy`.
   * - `logins`: other machines reach every listener, and each refuses a stranger.
   */
  readonly gives: 'no login' | 'rules' | 'logins';
  readonly refusedBy?: RegExp;
  readonly make: () => Given | Promise<Given>;
}

const KEY = 'k'.repeat(32);
const LIST = 'shop=shop-secret';
/** A broker whose logins are tokens does not start with an AWS port that nobody could log in to. */
const AWS_KEYS = { 'connectors.aws.credentials': LIST };
const DENY_ALL = [{ principal: 'User:*', resourceType: 'topic', resourceName: '*', deny: ['All'] }];

const fileWith = (text: string): string => join(folderWith({ file: text }), 'file');
const noLogin = (settings: Record<string, string>): Way => ({
  gives: 'no login',
  make: () => ({ settings }),
});
const logins = (settings: () => Record<string, string>): Way => ({
  gives: 'logins',
  make: () => ({ settings: settings() }),
});
const rules = (refusedBy: RegExp, settings: () => Record<string, string>): Way => ({
  gives: 'rules',
  refusedBy,
  make: () => ({ settings: settings() }),
});

function withTls(gives: Way['gives'], more: (authority: string) => Record<string, string>): Way {
  return {
    gives,
    async make() {
      const authority = await TestAuthority.create();
      const { certificate, key } = await authority.server();
      const settings = { 'security.certData': certificate, 'security.keyData': key };
      return { settings: { ...settings, ...more(authority.certificate) }, authority: authority.certificate };
    },
  };
}

/** By the key of the setting that gives the guard. */
export const WAYS_BY_SETTING: Readonly<Record<string, Way>> = {
  'authentication.users': logins(() => ({
    'authentication.users': JSON.stringify([{ name: 'shop', password: 'shop-secret', admin: true }]),
  })),
  'authentication.jwtConfig.key': logins(() => ({ 'authentication.jwtConfig.key': KEY, ...AWS_KEYS })),
  'authentication.jwtConfig.filePath': logins(() => ({
    'authentication.jwtConfig.filePath': fileWith(KEY),
    ...AWS_KEYS,
  })),
  'authentication.oidc.issuer': logins(() => ({
    // Nothing listens there in the broker's namespace, and a stranger has no token to verify.
    'authentication.oidc.issuer': 'http://127.0.0.1:1',
    'authentication.jwtAudience': 'polymq',
    ...AWS_KEYS,
  })),
  'authorization.policyData': rules(/./, () => ({ 'authorization.policyData': '[]' })),
  'authorization.filePath': rules(/./, () => ({ 'authorization.filePath': fileWith('[]') })),
  'connectors.kafka.authorizer': rules(/^kafka/, () => ({ 'connectors.kafka.authorizer': 'true' })),
  'connectors.kafka.acls': rules(/^kafka/, () => ({ 'connectors.kafka.acls': JSON.stringify(DENY_ALL) })),
  'security.caData': withTls('logins', (authority) => ({ 'security.caData': authority })),
  'security.caFilename': withTls('logins', (authority) => ({ 'security.caFilename': fileWith(authority) })),
  'security.certData': withTls('no login', () => ({})),
  'security.clientCert': withTls('no login', (authority) => ({
    'security.caData': authority,
    'security.clientCert': 'optional',
  })),
  'security.allowPlain': withTls('no login', (authority) => ({
    'security.caData': authority,
    'security.allowPlain': 'true',
  })),
  'connectors.amqp.initialPassword': noLogin({ 'connectors.amqp.initialPassword': 'shop-secret' }),
  // Each protocol's own list of names and secrets.
  ...Object.fromEntries(
    SETTINGS.filter(({ kind, secret }) => kind === 'pairs' && secret).map(({ key }) => [
      key,
      noLogin({ [key]: LIST }),
    ]),
  ),
};

export const OTHER_WAYS: Readonly<Record<string, Way>> = {
  'no guard': noLogin({}),
  'a file without settings': { gives: 'no login', make: () => ({ configFile: fileWith('# To do\n') }) },
  '`polymq secure`': {
    gives: 'logins',
    async make() {
      const folder = folderWith({});
      execFileSync(process.execPath, [...programArguments(), 'secure', folder]);
      const authority = readFileSync(join(folder, 'ca.pem'), 'utf8');
      return { configFile: join(folder, 'polymq.yaml'), authority };
    },
  },
};

/** The other settings of security and the other secrets, by the reason why they guard no port by themselves. */
export const NOT_GUARDS: Readonly<Record<string, readonly string[]>> = {
  'It stops the start without a guard': [
    'authentication.enable',
    'authentication.metrics',
    'authentication.jwtAudience',
    'authentication.jwtIssuer',
    'authentication.oidc.issuerAlias',
    'authentication.oidc.tokenFilename',
    'authentication.oidc.groupsClaim',
    'authentication.oidc.clientId',
    'authorization.enable',
  ],
  'It is a part of the certificate': [
    'security.certFilename',
    'security.keyFilename',
    'security.keyData',
    'security.keyPassphrase',
    'security.keyPassphraseFilename',
  ],
  'It says how a guard works': [
    'security.certIdentity',
    'security.autoReload',
    'security.auditLog',
    'security.browserAllowedOrigins',
    'authentication.oidc.claim',
    'authentication.oidc.separateUsers',
    'authentication.oidc.clientSecret',
    'authentication.oidc.scopes',
    'authentication.jwtConfig.signatureType',
    'authentication.jwtConfig.claim',
    'authorization.isolateUsers',
    'authorization.autoReload',
    'connectors.stomp.defaultPassword',
  ],
  'The broker presents it to another service': [
    'nats.password',
    'nats.token',
    'nats.keyPassphrase',
    'connectors.aws.otherServicesSecretAccessKey',
    'connectors.aws.apiDestinations',
    'connectors.kafka.externalSchemaRegistry.password',
    'connectors.kafka.externalSchemaRegistry.token',
  ],
  "It declares resources, and at most users of AMQP's own": ['connectors.amqp.inlineDefinitions'],
};
