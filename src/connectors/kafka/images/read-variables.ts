import type { ForeignReader } from '../../kit/foreign-settings.ts';
import { namesSuperUsers } from '../access/config.ts';
import { MESSAGE_BYTES_MAX, REQUEST_BYTES_MAX, type KafkaConfig, type TopicDefinition } from '../config.ts';
import { PARTITIONS_MAX, topicNameProblem } from '../topics/names.ts';
import { readListeners } from './listeners.ts';
import { warnOfUnused } from './unused.ts';
import { readAuthorizer, readUsers } from './users.ts';
import { Variables } from './variables.ts';
import { asBoolean } from '../../../input/files/scalars.ts';

const MINUTE_MS = 60_000;

/** Variables that stand for one setting each, with the milliseconds of their unit. Of two for the same setting, the first wins. */
const SETTINGS: readonly (readonly [name: string, setting: keyof KafkaConfig, unitMs?: number])[] = [
  ['NUM_PARTITIONS', 'numPartitions'],
  ['AUTO_CREATE_TOPICS_ENABLE', 'autoCreateTopicsEnable'],
  ['LOG_RETENTION_MS', 'retentionMs', 1],
  ['LOG_RETENTION_MINUTES', 'retentionMs', MINUTE_MS],
  ['LOG_RETENTION_HOURS', 'retentionMs', 60 * MINUTE_MS],
  ['OFFSETS_RETENTION_MINUTES', 'offsetsRetentionMs', MINUTE_MS],
  ['GROUP_INITIAL_REBALANCE_DELAY_MS', 'groupInitialRebalanceDelayMs'],
  ['GROUP_MIN_SESSION_TIMEOUT_MS', 'groupMinSessionTimeoutMs'],
  ['GROUP_MAX_SESSION_TIMEOUT_MS', 'groupMaxSessionTimeoutMs'],
  ['GROUP_CONSUMER_SESSION_TIMEOUT_MS', 'groupConsumerSessionTimeoutMs'],
  ['GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS', 'groupConsumerHeartbeatIntervalMs'],
  ['CONNECTIONS_MAX_REAUTH_MS', 'connectionsMaxReauthMs'],
  ['TRANSACTION_MAX_TIMEOUT_MS', 'transactionMaxTimeoutMs'],
  ['TRANSACTIONAL_ID_EXPIRATION_MS', 'transactionalIdExpirationMs'],
];

/** People set these very high to lift the limit, so the highest possible value is nearer to their wish than the default. */
const SIZES = [
  ['MESSAGE_MAX_BYTES', 'maxMessageBytes', MESSAGE_BYTES_MAX],
  ['SOCKET_REQUEST_MAX_BYTES', 'maxRequestBytes', REQUEST_BYTES_MAX],
] as const;

/** Clients use these names too, so they count only beside a broker's variables. */
const BROKER_SETTINGS: typeof SETTINGS = [
  ['NODE_ID', 'nodeId'],
  ['BROKER_ID', 'nodeId'],
  ['KRAFT_CLUSTER_ID', 'clusterId'],
  ['CLUSTER_ID', 'clusterId'],
];

/** Reads the variables of the Apache, Confluent, Bitnami and wurstmeister images of Kafka. */
export const readImageVariables: ForeignReader = (environment, given) => {
  const variables = new Variables(environment);
  const clusterId = environment['CLUSTER_ID'] ?? '';
  if (variables.isForBroker && clusterId !== '') variables.set('clusterId', '', clusterId, 'CLUSTER_ID');
  for (const [name, setting, unitMs] of [...SETTINGS, ...(variables.isForBroker ? BROKER_SETTINGS : [])]) {
    const text = variables.take(name);
    // With the id -1, Kafka chooses one.
    if (text === undefined || (setting === 'nodeId' && text === '-1')) continue;
    variables.set(setting, name, unitMs === undefined ? text : durationOf(text, unitMs));
  }
  for (const [name, setting, max] of SIZES) {
    const text = variables.take(name);
    if (Number(text) > max) variables.warn(name, `Polymq's limit of ${max} bytes is used instead`);
    if (text !== undefined) variables.set(setting, name, Number(text) > max ? max : text);
  }
  const { listeners, source } = readListeners(variables, given);
  const hasSasl = listeners.some(({ protocol }) => protocol?.startsWith('SASL'));
  const users = hasSasl ? readUsers(variables, given('connectors.kafka.users') !== '') : undefined;
  const guard = users?.admitsNobody === true ? { knownUsersOnly: true } : {};
  if (listeners.length > 0)
    variables.set(
      'listeners',
      source,
      listeners.map((one) => (one.protocol?.startsWith('SASL') === true ? { ...one, ...guard } : one)),
    );
  const hasOwnAdministrators =
    namesSuperUsers(given('connectors.kafka.superUsers')) ||
    asBoolean(given('connectors.kafka.authorizer')) === true;
  readAuthorizer(variables, hasOwnAdministrators ? undefined : users?.names);
  readTopics(variables);
  warnOfUnused(variables);
  return variables;
};

/** Kafka takes a negative time for "for ever", and people also write its largest number. */
function durationOf(text: string, unitMs: number): number | string {
  if (!/^-?\d+$/.test(text)) return text;
  return Math.max(-1, Math.min(Number(text) * unitMs, Number.MAX_SAFE_INTEGER));
}

/** Each item is `name:partitions:replicas:cleanup policy`, of which only the name is needed. */
function readTopics(variables: Variables): void {
  const separator = variables.take('CREATE_TOPICS_SEPARATOR')?.replace(/^\$+'\\n'$/, '\n') ?? ',';
  const topics = new Map<string, TopicDefinition>();
  const items = variables.takeList('CREATE_TOPICS', separator).flatMap((item) => item.split(/\s+/));
  for (const item of items) {
    const [, name = '', count = '', policy] =
      /^([^:]*)(?::(\d*)(?::\d*(?::(compact|delete|compact,delete|delete,compact))?)?)?$/.exec(item) ?? [];
    const partitions = count === '' ? undefined : Number(count);
    if (topicNameProblem(name) !== undefined || partitions === 0 || (partitions ?? 1) > PARTITIONS_MAX)
      variables.warn(
        'CREATE_TOPICS',
        `'${item}' is not created. Write a topic as name:partitions:replicas or name:partitions:replicas:compact, with 1 to ${PARTITIONS_MAX} partitions`,
      );
    else if (!topics.has(name))
      topics.set(name, {
        name,
        ...(partitions !== undefined && { partitions }),
        ...(policy !== undefined && { configs: { 'cleanup.policy': policy } }),
      });
  }
  if (topics.size > 0) variables.set('topics', 'CREATE_TOPICS', [...topics.values()]);
}
