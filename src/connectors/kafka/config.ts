import * as v from 'valibot';
import {
  declarationsSetting,
  inDev,
  listSetting,
  optionalPortSetting,
  setting,
  switchSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, oneOf, structure, tableOf, textLike, whole } from '../../input/schemas/shapes.ts';
import { accessSettings, AUTO_SUPER_USERS } from './access/config.ts';
import { registrySettings } from './schema-registry/config.ts';
import { externalSchemaRegistry } from './schema-registry/records/config.ts';
import { PARTITIONS_MAX } from './topics/names.ts';

export const DEFAULT_PORT = 9092;
export const DEFAULT_TLS_PORT = 9093;
export const MESSAGE_BYTES_MAX = 100 * 2 ** 20;
export const REQUEST_BYTES_MAX = 2 ** 30;

const configValue = v.pipe(v.union([v.string(), v.number(), v.boolean()]), v.transform(String));

export const topicDefinition = structure({
  name: filledText,
  partitions: v.optional(whole(1, PARTITIONS_MAX)),
  configs: v.optional(tableOf(configValue)),
});
export type TopicDefinition = v.InferOutput<typeof topicDefinition>;

export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;
export type SecurityProtocol = (typeof SECURITY_PROTOCOLS)[number];

const host = textLike(
  /^([\w.-]{0,255}|[\da-f.]*(:[\da-f.]*){2,7})$/i,
  'a host name or an IP address, without a scheme or a port',
);

const listenerDefinition = structure({
  name: textLike(/^[\w-]{1,64}$/, 'up to 64 letters, digits, underscores and hyphens'),
  port: whole(0, 65_535),
  protocol: v.optional(oneOf(SECURITY_PROTOCOLS)),
  tls: v.optional(v.boolean()),
  advertisedHost: v.optional(host),
  advertisedPort: v.optional(whole(0, 65_535)),
  optional: v.optional(v.boolean()),
  knownUsersOnly: v.optional(v.boolean()),
});
export type ListenerDefinition = v.InferOutput<typeof listenerDefinition>;

const kafka = v.object({
  enable: inDev(switchSetting('Serve the Kafka protocol.'), true),
  port: optionalPortSetting(DEFAULT_PORT, 'Port of Kafka without TLS.'),
  tlsPort: optionalPortSetting(
    DEFAULT_TLS_PORT,
    'Port of Kafka over TLS, which is open only with a certificate.',
  ),
  advertisedHost: setting(
    host,
    '',
    'The host that clients are told to connect to. Empty: the address that the client has connected to.',
  ),
  advertisedPort: wholeSetting(
    [0, 65_535],
    0,
    'The port that clients without TLS are told to connect to. 0: the port that the client has connected to.',
  ),
  advertisedTlsPort: wholeSetting(
    [0, 65_535],
    0,
    'The port that clients with TLS are told to connect to. 0: the port that the client has connected to.',
  ),
  publishedHost: setting(
    host,
    '',
    'In a container without an advertised host: the host that clients are told if they come through a published port.',
  ),
  listeners: declarationsSetting(
    listenerDefinition,
    'Ports to open in place of the two default ones, each with its own security protocol and advertised address. One without a `protocol` asks for a login when the default ports would, and has TLS with `tls: true`. In `dev`, an `optional` one stays closed if its port is taken. One with SASL and `knownUsersOnly` admits nobody while there are no users. If `port` or `tlsPort` is set, it moves the first listener without or with TLS.',
  ),
  nodeId: wholeSetting([0, 2 ** 31 - 1], 1, 'The broker id that a single node reports.'),
  // The default is the Base64 of `polymq-kafka-id!`, because Kafka's tools expect 16 bytes.
  clusterId: setting(
    textLike(/^\S{1,255}$/, 'up to 255 characters without spaces'),
    'cG9seW1xLWthZmthLWlkIQ',
    'The cluster id that clients are told.',
  ),
  maxConnections: wholeSetting([1], 1_000, 'Open connections on each port. Further ones are closed.'),
  maxTopics: wholeSetting([1], 10_000, 'Number of topics.'),
  maxPartitions: wholeSetting([1], 50_000, 'Partitions of all topics together.'),
  maxRequestBytes: wholeSetting(
    [1024, REQUEST_BYTES_MAX],
    100 * 2 ** 20,
    'Size of one request. A larger Produce request is refused, and any other closes its connection.',
  ),
  maxMessageBytes: wholeSetting(
    [0, MESSAGE_BYTES_MAX],
    1_048_588,
    'Size of one record batch after compression, for topics without their own `max.message.bytes`.',
  ),
  autoCreateTopicsEnable: switchSetting('Create a missing topic when a client asks for its metadata.', true),
  numPartitions: wholeSetting(
    [1, PARTITIONS_MAX],
    1,
    'Partitions of a topic that is created without a number.',
  ),
  retentionMs: wholeSetting(
    [-1],
    7 * 24 * 3_600_000,
    'How long records are kept, for topics without their own `retention.ms`. -1: for ever.',
  ),
  maxGroups: wholeSetting(
    [1],
    10_000,
    'Consumer groups and share groups, with the empty ones that still have offsets.',
  ),
  groupInitialRebalanceDelayMs: inDev(
    wholeSetting(
      [0, 300_000],
      3_000,
      'How long an empty classic group waits for further members after the first has joined.',
    ),
    0,
  ),
  groupMinSessionTimeoutMs: wholeSetting(
    [1],
    6_000,
    'The lowest `session.timeout.ms` of a member of a classic group.',
  ),
  groupMaxSessionTimeoutMs: wholeSetting(
    [1, 2 ** 31 - 1],
    1_800_000,
    'The highest `session.timeout.ms` of a member of a classic group.',
  ),
  groupConsumerHeartbeatIntervalMs: inDev(
    wholeSetting(
      [1, 60_000],
      5_000,
      'How often a member of a share group or with `group.protocol=consumer` sends a heartbeat, by which it learns of its partitions.',
    ),
    200,
  ),
  groupConsumerSessionTimeoutMs: wholeSetting(
    [1, 2 ** 31 - 1],
    45_000,
    'How long a member of a share group or with `group.protocol=consumer` stays without a heartbeat.',
  ),
  offsetsRetentionMs: wholeSetting(
    [1],
    7 * 24 * 3_600_000,
    'How long a group without members keeps its offsets.',
  ),
  externalSchemaRegistry,
  users: listSetting(
    structure({
      name: textLike(/^[^\s,=]{1,255}$/, '1 to 255 characters, without white space, commas or equals signs'),
      password: filledText,
    }),
    'Users for SASL PLAIN and SCRAM, each with `name` and `password`. As text: `name=password,…`. If there is one, every Kafka ' +
      'client must log in, except on listeners whose `protocol` is PLAINTEXT or SSL. They do not protect the other ports, which reach the same topics; that needs AUTHENTICATION_ENABLE.',
    { secret: true },
  ),
  // An import of production's ACLs must not make a developer's broker refuse the logins that it cannot check.
  authorizer: inDev(
    switchSetting(
      'Enforce ACLs, and let super users change ACLs, SCRAM users and quotas, on a broker without logins and access rules. A broker with both ' +
        'always does. Outside `dev`, a declared or imported ACL turns it on.',
    ),
    false,
  ),
  superUsers: inDev(
    setting(
      textLike(
        /^(auto|(\s*User:[^;]+(;|$))*)$/,
        'principals with semicolons between them, such as User:admin;User:ANONYMOUS',
      ),
      '',
      'The Kafka clients that may do everything on a broker without access rules, as `User:admin;User:ANONYMOUS`. `auto` is for tests: with an ' +
        'authorizer that denies by default, it means the clients without a login and the listed users, unless a declared ACL names them.',
    ),
    AUTO_SUPER_USERS,
  ),
  allowEveryoneIfNoAclFound: switchSetting(
    'With the authorizer on a broker without access rules: a resource that no ACL covers is open to every Kafka client.',
  ),
  connectionsMaxReauthMs: wholeSetting(
    [0],
    0,
    'How long a SASL login lasts before its client must renew it. 0: until its token expires.',
  ),
  transactionMaxTimeoutMs: wholeSetting(
    [1, 2 ** 31 - 1],
    900_000,
    'The highest `transaction.timeout.ms` of a producer.',
  ),
  transactionalIdExpirationMs: wholeSetting(
    [1],
    7 * 24 * 3_600_000,
    'How long an unused transactional id is remembered.',
  ),
  topics: declarationsSetting(
    topicDefinition,
    'Topics to declare, each with `name`, and optionally `partitions` and `configs`.',
  ),
  groups: declarationsSetting(
    structure({ name: filledText, configs: tableOf(configValue) }),
    'The settings of share groups and consumer groups, each with `name` and `configs`.',
  ),
  ...accessSettings,
  ...registrySettings,
});

export const settings = v.object({ connectors: v.object({ kafka }) });

export type KafkaConfig = v.InferOutput<typeof kafka>;
