import { TOPIC_SETTINGS } from '../topics/topic-settings.ts';
import type { Variables } from './variables.ts';

const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`);

/** These make no difference to a client of a single node. */
const HARMLESS = anyOf(
  // The cluster and its replicas
  '(CONTROLLER|ZOOKEEPER|ZK|KRAFT|INTER_BROKER|REPLICA|RESERVED_BROKER|CONTROLLED_SHUTDOWN|METADATA_LOG|UNCLEAN|LEADER)_.*',
  '.*(REPLICATION_FACTOR|MIN_ISR|INSYNC_REPLICAS|INTER_BROKER_PROTOCOL|CONTROLLER_PROTOCOL|TOPIC_REPLICAS)',
  'ENABLE_KRAFT|INITIAL_CONTROLLERS|BROKER_RACK|AUTO_LEADER_REBALANCE_ENABLE|BROKER_(USER|PASSWORD)',
  '(OFFSETS_TOPIC|TRANSACTION_STATE_LOG|SHARE_COORDINATOR_STATE_TOPIC)_.*|LISTENER_NAME_CONTROLLER_.*',
  // Files, threads and buffers
  'LOG_(DIRS?|(SEGMENT|ROLL|FLUSH|INDEX|CLEANER_BACKOFF|RETENTION_CHECK)_.*|MESSAGE_FORMAT_VERSION)|(DATA|VOLUME)_DIRS?',
  'NUM_.*(THREADS.*|FETCHERS)|BACKGROUND_THREADS|SOCKET_(SEND|RECEIVE)_BUFFER_BYTES|QUEUED_MAX_.*',
  // The JVM, its log and its metrics
  '(.*_)?OPTS|(TOOLS_)?LOG4J.*|(JMX|JOLOKIA|METRICS?|CONFLUENT_(SUPPORT|METRICS|BALANCER|TELEMETRY|REPORTERS))_.*|DEBUG',
  // Share groups are always on, and their settings have the widest ranges.
  'GROUP_SHARE_(ENABLE|(MIN|MAX)_.*_(MS|LIMIT|LOCKS))',
  // Every SASL mechanism is offered.
  '(.*_)?SASL_(ENABLED_)?MECHANISMS?|CLIENT_LISTENER_NAME',
  // Settings of clients and of installations
  'BROKERS?|BROKER_(LIST|URLS?)|BOOTSTRAP.*|URLS?|HOST(NAME)?|PORT|HOME|VERSION|TOPICS?|GROUP(_ID)?|CLIENT_ID',
  '(PRODUCER|CONSUMER)_.*|MAX_REQUEST_SIZE|MAX_PARTITION_FETCH_BYTES|AUTO_OFFSET_RESET|SECURITY_PROTOCOL|SCHEMA_REGISTRY_URL',
  // What Kubernetes and Docker set for a Service or a linked container
  '(.*_)?SERVICE_(HOST|PORT(_.*)?)|(.*_)?PORT_\\d+_TCP.*',
);

/** Settings that no client has. They get a warning even if nothing else shows that the variables are meant for a broker. */
const BROKER_ONLY = anyOf('LOG_(RETENTION|CLEANUP|CLEANER|MESSAGE)_.*|DELETE_TOPIC_ENABLE|LISTENER_NAME_.*');

/** The values with which Kafka does what Polymq does. */
const SAME_AS_HERE = new Map([
  ...[...TOPIC_SETTINGS.values()].flatMap(({ brokerName, default: value }) =>
    brokerName === undefined ? [] : [[brokerName.toUpperCase().replaceAll('.', '_'), value] as const],
  ),
  ['DELETE_TOPIC_ENABLE', 'true'],
  ['LOG_CLEANER_ENABLE', 'true'],
  ['SSL_CLIENT_AUTH', 'none'],
]);

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/SSL|TLS|CERTIFICATE/, ' For TLS, set SECURITY_CERT_FILENAME and SECURITY_KEY_FILENAME to PEM files.'],
  [/^GROUP_SHARE_/, ' Give it to each group, for example in connectors.kafka.groups.'],
  [/^LOG_|^COMPRESSION_/, " Give it to each topic as one of the topic's settings."],
];

/** Warns of each remaining variable that would change what Kafka does. */
export function warnOfUnused(variables: Variables): void {
  const roles = variables.takeList('PROCESS_ROLES');
  const isOneOfSeveral = variables.takeList('CONTROLLER_QUORUM_VOTERS').length > 1;
  if (isOneOfSeveral || roles.length === 1)
    variables.warn(
      isOneOfSeveral ? 'CONTROLLER_QUORUM_VOTERS' : 'PROCESS_ROLES',
      'this process joins no cluster, and shares no topics with other containers. Keep one broker and point all clients at it',
    );
  for (const name of variables.rest) {
    if (HARMLESS.test(name) || !(variables.isForBroker || BROKER_ONLY.test(name))) continue;
    if (variables.take(name)?.toLowerCase() === SAME_AS_HERE.get(name)?.toLowerCase()) continue;
    const advice = ADVICE.find(([pattern]) => pattern.test(name))?.[1] ?? '';
    variables.warn(name, `Polymq has no such setting, so it has no effect.${advice}`.slice(0, -1));
  }
}
