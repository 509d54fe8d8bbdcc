import * as v from 'valibot';
import type { SettingsSchema } from '../connectors/kit/descriptor.ts';
import {
  aliasesSetting,
  apiSettings,
  hostSetting,
  logSettings,
  profileSetting,
  shutdownSettings,
  storeSettings,
} from '../ops/config/sections.ts';
import { hasInitScripts, initScriptsSettings } from '../ops/config/init-scripts.ts';
import { natsSettings } from '../ops/config/nats.ts';
import { connectionSettings, ioSettings, requestSettings } from '../ops/config/requests.ts';
import {
  authenticationSettings,
  authorizationSettings,
  securitySettings,
  authenticationProblems,
} from '../ops/config/security.ts';
import { settingsOf } from '../ops/config/setting.ts';
import { strictPointProblems, strictSettings, testApiSettings } from '../ops/config/test-api.ts';
import { otelSettings, traceSettings } from '../ops/config/trace.ts';
import { exposureProblems } from '../ops/security/exposure.ts';
import { routesSetting } from '../ops/routes/definition.ts';
import type { CONNECTORS } from './connector-list.ts';
import { DESCRIPTORS, enabledConnectors } from './serving/connectors.ts';
import { portSettings } from './serving/listeners.ts';
import { quotaProblems, quotaSettings } from '../ops/config/quotas.ts';

const brokerSettings = v.object({
  profile: profileSetting,
  host: hostSetting,
  api: apiSettings,
  requests: requestSettings,
  connections: connectionSettings,
  io: ioSettings,
  store: storeSettings,
  nats: natsSettings,
  log: logSettings,
  trace: traceSettings,
  otel: otelSettings,
  shutdown: shutdownSettings,
  initScripts: initScriptsSettings,
  testApi: testApiSettings,
  strict: strictSettings,
  aliases: aliasesSetting,
  routes: routesSetting,
  security: securitySettings,
  authentication: authenticationSettings,
  authorization: authorizationSettings,
  quotas: quotaSettings,
});

/** Turns `A | B` into `A & B`. */
type AllOf<Union> = (Union extends unknown ? (member: Union) => void : never) extends (all: infer All) => void
  ? All
  : never;

export type Config = v.InferOutput<typeof brokerSettings> &
  AllOf<v.InferOutput<(typeof CONNECTORS)[number]['settings']>>;

/** Everything that can be set, in the order of the reference page. A setting's names follow from its path. */
export const settingsSchema = DESCRIPTORS.map(({ settings }) => settings).reduce(
  merged,
  brokerSettings,
) as SettingsSchema & v.GenericSchema<unknown, Config>;

export const SETTINGS = settingsOf(settingsSchema);

/** Keys of the switches that `serve --all` turns on unless something says otherwise. */
export const CONNECTOR_SWITCHES: readonly string[] = DESCRIPTORS.flatMap(
  ({ switches, partSwitches = [] }) => [...switches, ...partSwitches],
);

/** Joins two schemas, and the groups that both have, such as `connectors`. */
function merged(first: SettingsSchema, second: SettingsSchema): SettingsSchema {
  const entries = { ...first.entries };
  for (const [name, group] of Object.entries(second.entries)) {
    const shared = entries[name];
    entries[name] =
      shared === undefined || shared === group
        ? group
        : merged(shared as SettingsSchema, group as SettingsSchema);
  }
  return v.object(entries);
}

/** Errors in the combination of settings, one line each. An offline command uses only those of the store. */
export function crossProblems(config: Config, isOffline = false): readonly string[] {
  if (isOffline) return natsProblems(config);
  const connectorProblems = enabledConnectors(config).flatMap(
    (descriptor) => descriptor.check?.(config) ?? [],
  );
  return [
    ...portProblems(config),
    ...securityProblems(config),
    ...exposureProblems(config),
    ...quotaProblems(config.quotas),
    ...strictPointProblems(config.strict.enable, config.strict.points),
    ...connectorProblems,
    ...natsProblems(config),
  ];
}

function portProblems(config: Config): string[] {
  const taken = new Map<number, string>();
  const problems: string[] = [];
  for (const { setting, port } of portSettings(config)) {
    if (port === 0) continue;
    const holder = taken.get(port);
    if (holder === undefined) taken.set(port, setting);
    else
      problems.push(`${setting}: port ${port} is already used by ${holder}. Give each listener its own port`);
  }
  return problems;
}

function natsProblems({ nats, store, initScripts, testApi }: Config): string[] {
  const problems: string[] = [];
  if (store.engine === 'nats' && testApi.enable)
    problems.push(
      'TEST_API_ENABLE: the test API is not available in a cluster, because it resets and moves the clock of one node only. Set TEST_API_ENABLE=false, or use the memory or disk engine',
    );
  if (store.engine === 'nats' && hasInitScripts(initScripts))
    problems.push(
      'INIT_SCRIPTS_PATH: init scripts are not available in a cluster, where every node would run them. Declare the resources in the configuration file',
    );
  // The client would ignore them, and addresses appear in logs.
  if (nats.url.includes('@'))
    problems.push(
      'NATS_URL: must not contain a user name or a password. Put them in NATS_USER and NATS_PASSWORD',
    );
  if (nats.gateway && nats.partitions === 1)
    problems.push(
      'NATS_GATEWAY: a gateway node needs more than one partition. Raise NATS_PARTITIONS, or turn NATS_GATEWAY off',
    );
  if (nats.user !== '' && nats.token !== '')
    problems.push(
      'NATS_USER, NATS_TOKEN: both are set, but NATS accepts only one way to log in. Remove one of them',
    );
  if ((nats.certFilename === '') !== (nats.keyFilename === ''))
    problems.push(
      'NATS_CERT_FILENAME, NATS_KEY_FILENAME: only one is set. Set both the client certificate and its private key',
    );
  return problems;
}

/** Settings that the enabled security features need but do not have. */
function securityProblems({ security, authentication, authorization }: Config): string[] {
  const problems: string[] = [];
  const given = (...texts: readonly string[]): boolean => texts.some((text) => text !== '');
  const certificate = given(security.certFilename, security.certData);
  if (certificate !== given(security.keyFilename, security.keyData)) {
    problems.push(
      'SECURITY_CERT_FILENAME, SECURITY_KEY_FILENAME: only one is set. TLS needs both the certificate and its private key',
    );
  }
  if (given(security.caFilename, security.caData) && !certificate) {
    problems.push(
      'SECURITY_CA_FILENAME: client certificates can only be checked over TLS. Set SECURITY_CERT_FILENAME and SECURITY_KEY_FILENAME too',
    );
  }
  problems.push(...authenticationProblems(authentication));
  const hasPolicy = given(authorization.policyData, authorization.filePath);
  if (hasPolicy && !authorization.enable) {
    const name = authorization.policyData === '' ? 'AUTHORIZATION_FILE_PATH' : 'AUTHORIZATION_POLICY_DATA';
    problems.push(
      `${name}: is set, but AUTHORIZATION_ENABLE=false would leave the policy unenforced. Remove one of the two`,
    );
  }
  if (authorization.enable && !hasPolicy) {
    problems.push(
      'AUTHORIZATION_FILE_PATH: authorization is enabled, but there is no access policy. Set this or AUTHORIZATION_POLICY_DATA',
    );
  }
  return problems;
}
