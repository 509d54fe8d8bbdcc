import { HTTP_CONNECTIONS, type ConnectorDescriptor } from '../kit/descriptor.ts';
import { namesSuperUsers } from './access/config.ts';
import { settings, type KafkaConfig } from './config.ts';
import { listenerProblems, listenersOf } from './network/listeners.ts';
import { REGISTRY_LISTENER, registryListener } from './schema-registry/config.ts';
import { shownAddress } from './schema-registry/records/config.ts';
import { encodeId, PREFIX, resourceOfChannel, TOPIC_KIND, topicOfChannel } from './topics/names.ts';
import { encodePattern } from '../kit/access/right-patterns.ts';
import type { OwningEntry } from '../kit/channel-prefixes.ts';

const TOPICS: OwningEntry = {
  registryKind: TOPIC_KIND,
  keyOf: (name) => topicOfChannel(PREFIX + name).topic,
};

const LISTENER = { scheme: '', alpn: [], tryAgain: 'close' } as const;

const SEND_PROPERTIES = [
  { name: 'key', label: 'Key' },
  {
    name: 'partition',
    label: 'Partition',
    help: "Without one, the key chooses it, as in Kafka's Java client.",
  },
  { name: 'key-base64', label: 'Binary key', help: 'In Base64, in place of the key.', advanced: true },
  {
    name: 'timestamp',
    label: 'Timestamp',
    help: 'Unix milliseconds or an ISO 8601 time. The default is now.',
    advanced: true,
  },
  {
    name: 'tombstone',
    label: 'Tombstone',
    help: 'true sends a null value. The body must be empty.',
    advanced: true,
  },
];

/** Clients must use the registry that the broker decodes with. Without one, a variable that the user has set stays as it is. */
function registryVariable(
  { externalSchemaRegistry }: KafkaConfig,
  builtIn: string | undefined,
): Record<string, string> {
  const url = externalSchemaRegistry.url === '' ? builtIn : shownAddress(externalSchemaRegistry.url);
  return url === undefined ? {} : { SCHEMA_REGISTRY_URL: url };
}

/** Apache Kafka's protocol. */
export const kafkaDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'kafka',
  protocols: [
    {
      name: 'kafka',
      title: 'Kafka',
      color: '#c2477f',
      kinds: [
        {
          kind: 'kafka-topic',
          list: 'topics',
          sendOptions: [],
          sendProperties: SEND_PROPERTIES,
          attributesLabel: 'Headers',
          subscribe: null,
        },
        { kind: 'kafka-group', list: 'groups' },
      ],
    },
  ],
  settings,
  switches: ['connectors.kafka.enable'],
  ownHostSetting: 'connectors.kafka.advertisedHost',
  check: ({ connectors, security: { certFilename, certData, allowPlain } }) =>
    listenerProblems(connectors.kafka, { hasCertificate: certFilename + certData !== '', allowPlain }),
  listeners: ({ connectors }) => [
    ...listenersOf(connectors.kafka).map(
      ({ name, title, port, yieldsPort = false, variable, hasTls, ...rest }) => ({
        ...LISTENER,
        name,
        title,
        port,
        yieldsPort,
        variable,
        tls: hasTls ? ('only' as const) : ('never' as const),
        advertised:
          rest.advertisedHost === '' ? undefined : { host: rest.advertisedHost, port: rest.advertisedPort },
      }),
    ),
    registryListener(connectors.kafka),
  ],
  clientSetup: ({ connectors }, urlOf) => ({
    endpoints: {
      ...Object.fromEntries(listenersOf(connectors.kafka).map(({ name, title }) => [title, urlOf(name, '')])),
      'Schema registry': urlOf(REGISTRY_LISTENER),
    },
    variables: {
      KAFKA_BROKERS: urlOf('kafka', '') ?? urlOf('kafka-tls', ''),
      ...registryVariable(connectors.kafka, urlOf(REGISTRY_LISTENER)),
    },
  }),
  // Testcontainers' modules always set listeners, and wait for one of the longer texts.
  readyLine: ({ connectors: { kafka } }) =>
    kafka.listeners.length === 0
      ? 'Kafka Server started'
      : `Kafka Server started: [KafkaServer id=${kafka.nodeId}] started. Transitioning from RECOVERY to RUNNING`,
  foreignVariables: {
    prefix: 'KAFKA_',
    load: async () => (await import('./images/read-variables.ts')).readImageVariables,
  },
  guardSwitches: { 'connectors.kafka.authorizer': 'connectors.kafka.acls' },
  login: {
    listed: ({ connectors }) => connectors.kafka.users,
    listKeys: ['connectors.kafka.users'],
    unguarded: ({ connectors }) =>
      listenersOf(connectors.kafka).flatMap(({ name, protocol }) =>
        protocol === 'PLAINTEXT' || protocol === 'SSL' ? name : [],
      ),
    hasAdministrators: ({ connectors: { kafka } }) => kafka.authorizer || namesSuperUsers(kafka.superUsers),
    ownChannels: (user) => [`kafka.~group.${encodeId(user)}`, `kafka.~transaction.${encodeId(user)}`],
    clientSettings: ({ name, password }, urlOf) => ({
      Kafka:
        `bootstrap.servers=${urlOf('kafka-tls') ?? urlOf('kafka') ?? ''} security.protocol=${urlOf('kafka-tls') === undefined ? 'SASL_PLAINTEXT' : 'SASL_SSL'} ` +
        `sasl.mechanism=SCRAM-SHA-512 sasl.username=${name} sasl.password=${password} group.id=${name}`,
      'Schema registry': urlOf(REGISTRY_LISTENER)?.concat(` basic.auth.user.info=${name}:${password}`),
    }),
  },
  rights: {
    resourceOf: resourceOfChannel,
    correct: (pattern) =>
      pattern.startsWith('kafka.~') ? encodePattern(pattern) : pattern.replace(/^kafka\..+\.$/, '$&~0'),
  },
  clientExample: {
    tool: 'kcat',
    listener: 'kafka',
    commands: ['echo Hello | kcat -b {host}:{port} -P -t orders'],
  },
  channels: [
    {
      prefix: PREFIX,
      kind: 'kafka-topic',
      type: 'Kafka topic',
      messagingSystem: 'kafka',
      ownedWith: TOPICS,
      topics: TOPICS,
      hasOnlyTopics: true,
      quotaNamesOf: (channel) => [
        channel,
        channel.replace(/(\.?)~\d+$/, (_, dot) => (dot === '' ? '' : '.~0')),
      ],
    },
  ],
  declared: {
    keys: [
      'connectors.kafka.acls',
      'connectors.kafka.quotas',
      'connectors.kafka.topics',
      'connectors.kafka.groups',
      'connectors.kafka.subjects',
    ],
    pathsOf: ({ connectors }) => connectors.kafka.subjects.flatMap(({ file }) => file ?? []),
    withContents: async (lists) =>
      lists['connectors.kafka.subjects'] === undefined
        ? lists
        : (await import('./declared/schema-files.ts')).withSchemaFiles(lists),
  },
  runsOn: 'every-node',
  code: {
    hasDeclarations: ({ connectors: { kafka } }) =>
      [kafka.topics, kafka.groups, kafka.subjects, kafka.acls, kafka.quotas].some((list) => list.length > 0),
    connections: ({ connectors }, listener) => ({
      ...(listener === REGISTRY_LISTENER ? HTTP_CONNECTIONS : {}),
      max: connectors.kafka.maxConnections,
      variable: 'CONNECTORS_KAFKA_MAX_CONNECTIONS',
    }),
    load: async ({ connectors }, isPartitioned) =>
      (await import('./protocol.ts')).loadProtocol(connectors.kafka, isPartitioned),
  },
  loadServices: () => [
    import('./partitioned/calls.ts'),
    import('./share/services.ts'),
    import('./groups/services.ts'),
  ],
  loadStored: async () => (await import('./stored.ts')).loadStored(),
  importer: {
    keyFields: { 'connectors.kafka.quotas': ['user', 'clientId'] },
    loadTerraform: async () => (await import('./topics/terraform.ts')).terraform,
  },
};
