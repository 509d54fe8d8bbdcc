import { portOrDefault, type ConnectorDescriptor } from '../kit/descriptor.js';
import { DEFAULT_PORT, DEFAULT_TLS_PORT, settings } from './config.js';
import { PREFIX, TOPIC_KIND, topicOfChannel } from './topics/names.js';

const LISTENER = { scheme: '', alpn: [], tryAgain: 'close' } as const;

/** Apache Kafka's protocol. */
export const kafkaDescriptor: ConnectorDescriptor<typeof settings> = {
  name: 'kafka',
  protocols: [
    {
      name: 'kafka',
      title: 'Kafka',
      color: '#c2477f',
      kinds: [
        { kind: 'kafka-topic', list: 'topics', sendOptions: [], attributesLabel: 'Headers', subscribe: null },
      ],
    },
  ],
  settings,
  switches: ['connectors.kafka.enable'],
  listeners: ({ connectors: { kafka } }) => [
    {
      ...LISTENER,
      name: 'kafka',
      title: 'Kafka',
      ...portOrDefault(kafka.port, DEFAULT_PORT),
      variable: 'CONNECTORS_KAFKA_PORT',
      tls: 'never',
    },
    {
      ...LISTENER,
      name: 'kafka-tls',
      title: 'Kafka over TLS',
      ...portOrDefault(kafka.tlsPort, DEFAULT_TLS_PORT),
      variable: 'CONNECTORS_KAFKA_TLS_PORT',
      tls: 'only',
    },
  ],
  clientSetup: (_, urlOf) => ({
    endpoints: { Kafka: urlOf('kafka', ''), 'Kafka over TLS': urlOf('kafka-tls', '') },
    variables: { KAFKA_BROKERS: urlOf('kafka', '') ?? urlOf('kafka-tls', '') },
  }),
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
      ownedWith: { registryKind: TOPIC_KIND, keyOf: (name) => topicOfChannel(PREFIX + name).topic },
    },
  ],
  runsOn: 'every-node',
  code: {
    loads: 'on-use',
    hasDeclarations: ({ connectors }) => connectors.kafka.topics.length > 0,
    connections: ({ connectors }) => ({
      max: connectors.kafka.maxConnections,
      variable: 'CONNECTORS_KAFKA_MAX_CONNECTIONS',
    }),
    load: async ({ connectors }) => (await import('./protocol.js')).loadProtocol(connectors.kafka),
  },
  loadStored: async () => (await import('./stored.js')).loadStored(),
};
