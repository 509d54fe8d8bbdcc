// The variables that KubeMQ's operator makes of the fields of a KubemqCluster.
import { asBoolean } from '../../../input/files/scalars.ts';
import { variableNameOf, type Field, type Variable } from './fields.ts';

/** The sections whose variables begin with `CONNECTORS`. */
const CONNECTORS = [
  'grpc',
  'rest',
  'http',
  'ce',
  'mcp',
  'a2a',
  'mqtt',
  'amqp',
  'amqp10',
  'stomp',
  'aws',
  'gcp',
  'kafka',
];

/** The fields whose variable has another name than their path. */
const RENAMED: Readonly<Record<string, string>> = {
  key: 'KUBEMQ_TOKEN',
  keySecretRef: 'KUBEMQ_TOKEN',
  keySecretKey: 'KUBEMQ_TOKEN',
  license: 'KUBEMQ_LICENSE_DATA',
  licenseSecretRef: 'KUBEMQ_LICENSE_DATA',
  licenseSecretKey: 'KUBEMQ_LICENSE_DATA',
  configData: 'SECURITY_CONFIG_DATA',
  'api.auth.adminUsername': 'KUBEMQ_API_ADMIN_USERNAME',
  'grpc.bufferSize': 'CONNECTORS_GRPC_SUB_BUFF_SIZE',
  'rest.bufferSize': 'CONNECTORS_REST_SUB_BUFF_SIZE',
  'tls.cert': 'SECURITY_CERT_DATA',
  'tls.key': 'SECURITY_KEY_DATA',
  'tls.ca': 'SECURITY_CA_DATA',
  'authentication.key': 'AUTHENTICATION_JWT_CONFIG_KEY',
  'authentication.signatureType': 'AUTHENTICATION_JWT_CONFIG_SIGNATURE_TYPE',
  'authentication.oidc.issuer': 'AUTHENTICATION_OIDC_ISSUER',
  'authentication.oidc.clientID': 'AUTHENTICATION_JWT_AUDIENCE',
  // Leaving these out opens nothing.
  'authentication.oidc.skipClientIDCheck': 'OIDC_SKIP_CHECK',
  'authentication.oidc.skipExpiryCheck': 'OIDC_SKIP_CHECK',
  'authentication.oidc.skipIssuerCheck': 'OIDC_SKIP_CHECK',
  'authentication.oidc.insecureSkipSignatureCheck': 'OIDC_SKIP_CHECK',
  'authorization.policy': 'AUTHORIZATION_POLICY_DATA',
  'notification.prefix': 'NOTIFICATION_REPORT_CHANNEL_PREFIX',
  'queue.maxReceiveMessagesRequest': 'QUEUE_MAX_NUMBER_OF_MESSAGES',
  'queue.maxReQueues': 'QUEUE_MAX_RECEIVE_COUNT',
  'store.path': 'STORE_STORE_PATH',
  'store.maxChannels': 'STORE_MAX_QUEUES',
  'store.maxChannelSize': 'STORE_MAX_QUEUE_SIZE',
  'store.messagesRetentionMinutes': 'STORE_MAX_RETENTION',
  'store.purgeInactiveMinutes': 'STORE_MAX_PURGE_INACTIVE',
};

/** Each switch is on if one of these variables has a value, unless a field turns it off. */
const IMPLIED: Readonly<Record<string, readonly string[]>> = {
  AUTHENTICATION_ENABLE: ['AUTHENTICATION_OIDC_ISSUER', 'AUTHENTICATION_JWT_CONFIG_KEY'],
  AUTHORIZATION_ENABLE: ['AUTHORIZATION_POLICY_DATA', 'AUTHORIZATION_URL'],
};

/** A later variable replaces an earlier one of the same name, and those of `env` come last. */
export function clusterVariablesOf(fields: readonly Field[]): readonly Variable[] {
  const variables = fields.filter(({ text }) => text !== '').map(variableOf);
  const implied = Object.entries(IMPLIED).flatMap(([name, causes]) => {
    const cause = variables.find((one) => causes.includes(one.name));
    return cause === undefined ? [] : { ...cause, name, text: 'true' };
  });
  return [...implied, ...variables.sort((a, b) => Number(a.path[0] === 'env') - Number(b.path[0] === 'env'))];
}

function variableOf({ path, text }: Field): Variable {
  const renamed = path[0] === 'env' ? path[1] : RENAMED[path.join('.')];
  if (renamed !== undefined) return { path, text, name: renamed };
  const section = path[0] === 'agents' ? 'a2a' : (path[0] ?? '');
  const isSwitch = path.length === 2 && /^(en|dis)abled$/.test(path[1] ?? '');
  const rest = isSwitch ? ['enable'] : path.slice(1);
  const name = variableNameOf([...(CONNECTORS.includes(section) ? ['connectors'] : []), section, ...rest]);
  const isDisabled = isSwitch && path[1] === 'disabled' ? asBoolean(text) : undefined;
  return { path, name, text: isDisabled === undefined ? text : String(!isDisabled) };
}
