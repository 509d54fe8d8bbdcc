import * as v from 'valibot';
import { amqpConfigSchema } from '../connectors/amqp/config.js';
import { awsConfigSchema } from '../connectors/aws/config.js';
import { gcpConfigSchema } from '../connectors/gcp/config.js';
import { alsoAt, mistakenAt, switchSetting } from '../connectors/kit/shapes/settings.js';
import { nativeConfigSchema } from '../connectors/native/config.js';
import { restConfigSchema } from '../connectors/native/rest/config.js';
import {
  aliasesSetting,
  apiSettings,
  hostSetting,
  logSettings,
  shutdownSettings,
  storeSettings,
} from '../ops/config/sections.js';
import { natsSettings } from '../ops/config/nats.js';
import { requestSettings } from '../ops/config/requests.js';
import { authenticationSettings, authorizationSettings, securitySettings } from '../ops/config/security.js';
import { settingsOf } from '../ops/config/setting.js';
import { portSettings } from './listeners.js';

/** Everything that can be set, in the order of the reference page. Names follow from the places. */
export const settingsSchema = v.object({
  host: hostSetting,
  api: apiSettings,
  requests: requestSettings,
  store: storeSettings,
  nats: natsSettings,
  log: logSettings,
  shutdown: shutdownSettings,
  aliases: aliasesSetting,
  security: securitySettings,
  authentication: authenticationSettings,
  authorization: authorizationSettings,
  // KubeMQ's servers have these two groups in either place.
  grpc: alsoAt(nativeConfigSchema, 'connectors.grpc'),
  rest: alsoAt(restConfigSchema, 'connectors.rest'),
  connectors: v.object({
    aws: awsConfigSchema,
    gcp: mistakenAt(
      v.object({
        enable: switchSetting(
          'Serve the Google Cloud Pub/Sub API. Its other settings are under `connectors.pubSub`.',
        ),
        enableReflection: switchSetting(
          'Serve gRPC reflection on the Pub/Sub port, for tools such as grpcurl.',
        ),
      }),
      'connectors.pubSub',
    ),
    pubSub: mistakenAt(gcpConfigSchema, 'connectors.gcp'),
    amqp: amqpConfigSchema,
  }),
});

export type Config = v.InferOutput<typeof settingsSchema>;

export const SETTINGS = settingsOf(settingsSchema);

/** Keys of the switches that `serve --all` turns on unless something says otherwise. */
export const CONNECTOR_SWITCHES = [
  'grpc.enable',
  'rest.enable',
  'connectors.aws.enable',
  'connectors.gcp.enable',
  'connectors.amqp.enable',
] as const;

/** Errors in the combination of settings, one line each. */
export function crossFaults(config: Config): readonly string[] {
  return [...portFaults(config), ...securityFaults(config), ...natsFaults(config)];
}

function portFaults(config: Config): string[] {
  const taken = new Map<number, string>();
  const faults: string[] = [];
  for (const { setting, port } of portSettings(config)) {
    if (port === 0) continue;
    const holder = taken.get(port);
    if (holder === undefined) taken.set(port, setting);
    else
      faults.push(`${setting}: port ${port} is already used by ${holder}. Give each listener its own port`);
  }
  return faults;
}

function natsFaults({ nats }: Config): string[] {
  const faults: string[] = [];
  // The client would ignore them, and addresses appear in logs.
  if (nats.url.includes('@'))
    faults.push(
      'NATS_URL: must not contain a user name or a password. Put them in NATS_USER and NATS_PASSWORD',
    );
  if (nats.gateway && nats.partitions === 1)
    faults.push(
      'NATS_GATEWAY: a gateway node needs more than one partition. Raise NATS_PARTITIONS, or turn NATS_GATEWAY off',
    );
  if (nats.user !== '' && nats.token !== '')
    faults.push(
      'NATS_USER, NATS_TOKEN: both are set, but NATS accepts only one way to log in. Remove one of them',
    );
  if ((nats.certFilename === '') !== (nats.keyFilename === ''))
    faults.push(
      'NATS_CERT_FILENAME, NATS_KEY_FILENAME: only one is set. Set both the client certificate and its private key',
    );
  return faults;
}

/** Settings that the enabled security features need but do not have. */
function securityFaults({ security, authentication, authorization, connectors }: Config): string[] {
  const faults: string[] = [];
  const given = (...texts: readonly string[]): boolean => texts.some((text) => text !== '');
  const certificate = given(security.certFilename, security.certData);
  if (certificate !== given(security.keyFilename, security.keyData)) {
    faults.push(
      'SECURITY_CERT_FILENAME, SECURITY_KEY_FILENAME: only one is set. TLS needs both the certificate and its private key',
    );
  }
  if (given(security.caFilename, security.caData) && !certificate) {
    faults.push(
      'SECURITY_CA_FILENAME: client certificates can only be checked over TLS. Set SECURITY_CERT_FILENAME and SECURITY_KEY_FILENAME too',
    );
  }
  const { key, filePath } = authentication.jwtConfig;
  if (authentication.enable && !given(key, filePath)) {
    faults.push(
      'AUTHENTICATION_JWT_CONFIG_KEY: authentication is enabled, but there is no key to verify tokens with. Set this or AUTHENTICATION_JWT_CONFIG_FILE_PATH',
    );
  }
  if (authentication.enable && connectors.aws.enable && connectors.aws.credentials.length === 0) {
    faults.push(
      'CONNECTORS_AWS_CREDENTIALS: authentication is enabled, but without access keys the AWS port would accept everyone. Add a key, or disable the AWS connector',
    );
  }
  if (authorization.enable && !given(authorization.policyData, authorization.filePath)) {
    faults.push(
      'AUTHORIZATION_FILE_PATH: authorization is enabled, but there is no access policy. Set this or AUTHORIZATION_POLICY_DATA',
    );
  }
  return faults;
}
