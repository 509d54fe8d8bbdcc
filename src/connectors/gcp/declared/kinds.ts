import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.ts';

const PUB_SUB = { protocolName: 'Google Pub/Sub', hasFullNames: true } as const;

const NAME = field(
  'name',
  'text',
  'An id of 3 to 255 characters that starts with a letter, or a full resource name.',
  KEY_FIELD,
);

const COMMON_FIELDS = [
  field('labels', 'map', 'Replaces all labels.', ADVANCED),
  field('project', 'text', 'The project of names that are only an id.', { ...ADVANCED, fixed: true }),
];

export const PUBSUB_TOPIC: KindDescription = {
  ...PUB_SUB,
  type: 'Pub/Sub topic',
  role: 'topic',
  linksTo: [],
  fields: [
    NAME,
    field('messageRetentionDuration', 'text', 'How long messages are kept for seeks, such as 86400s.'),
    field('schemaSettings', 'json', 'The schema and encoding that messages must have.', ADVANCED),
    ...COMMON_FIELDS,
  ],
};

export const PUBSUB_SUBSCRIPTION: KindDescription = {
  ...PUB_SUB,
  type: 'Pub/Sub subscription',
  role: 'queue',
  linksTo: ['pubsub-topic'],
  sources: ['subscriptions'],
  replacedStructures: ['pushConfig', 'deadLetterPolicy', 'retryPolicy'],
  fields: [
    NAME,
    field('topic', 'text', 'The topic to subscribe to.', { ...KEY_FIELD, references: 'pubsub-topic' }),
    field(
      'ackDeadlineSeconds',
      'number',
      'How long a subscriber has to acknowledge a message. With exactly-once delivery, the default is 60.',
      {
        min: 10,
        max: 600,
        default: 10,
        unit: 'seconds',
      },
    ),
    field('filter', 'text', 'Deliver only matching messages, such as attributes.color = "red".', {
      fixed: true,
    }),
    field('enableMessageOrdering', 'boolean', 'Deliver the messages of an ordering key in order.', {
      default: false,
      fixed: true,
    }),
    field('pushConfig.pushEndpoint', 'text', 'The URL to push to. Without one, subscribers pull.'),
    field(
      'deadLetterPolicy.deadLetterTopic',
      'text',
      'Gets the messages that are delivered too often. In a definition, it is projects/PROJECT/topics/ID.',
      { label: 'Dead-letter topic', references: 'pubsub-topic', referencesBy: 'addresses.name' },
    ),
    field(
      'deadLetterPolicy.maxDeliveryAttempts',
      'number',
      'How often a message is delivered before it is dead-lettered.',
      { min: 5, max: 100, default: 5 },
    ),
    field(
      'enableExactlyOnceDelivery',
      'boolean',
      'Never redeliver a message whose acknowledgement succeeded.',
      { ...ADVANCED, default: false },
    ),
    field('messageRetentionDuration', 'text', 'How long a message is kept.', {
      ...ADVANCED,
      default: '604800s',
    }),
    field('retainAckedMessages', 'boolean', 'Keep acknowledged messages for seeks.', {
      ...ADVANCED,
      default: false,
    }),
    field(
      'retryPolicy.minimumBackoff',
      'text',
      'The delay before the first redelivery, such as 10s.',
      ADVANCED,
    ),
    field(
      'retryPolicy.maximumBackoff',
      'text',
      'The longest delay before a redelivery, such as 600s.',
      ADVANCED,
    ),
    ...COMMON_FIELDS,
  ],
};
