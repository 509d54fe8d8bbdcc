import {
  ADVANCED,
  field,
  KEY_FIELD,
  type DefinitionField,
  type KindDescription,
} from '../../kit/resources/resource-kinds.ts';
import {
  QUEUE_ATTRIBUTES,
  type QueueAttribute,
  type QueueAttributeName,
} from '../config/queue-attribute-table.ts';

/** The form field of an SQS attribute. SNS topics have some attributes with the same name and meaning. */
function attributeField(name: QueueAttributeName, options?: typeof ADVANCED): DefinitionField {
  const attribute: QueueAttribute = QUEUE_ATTRIBUTES[name];
  return field(`attributes.${name}`, attribute.type, attribute.help, {
    ...options,
    ...(attribute.type === 'number' && { min: attribute.min, max: attribute.max, unit: attribute.unit }),
    ...(attribute.type === 'choice' && { choices: attribute.choices }),
    ...('default' in attribute && { default: attribute.default }),
  });
}

function deadLetterTarget(help: string): DefinitionField {
  const picker = { label: 'Dead-letter queue', references: 'sqs-queue', referencesBy: 'addresses.arn' };
  return field('deadLetterTargetArn', 'text', help, picker);
}

const COMMON_FIELDS = [
  attributeField('Policy', ADVANCED),
  field('tags', 'map', 'Names and values of your own.', ADVANCED),
  field('region', 'text', 'With namespaces: the region to create it in.', { ...ADVANCED, fixed: true }),
  field('accountId', 'text', 'With namespaces: the account to create it in.', { ...ADVANCED, fixed: true }),
];

export const SQS_QUEUE: KindDescription = {
  protocolName: 'Amazon SQS',
  type: 'SQS queue',
  role: 'queue',
  linksTo: ['sqs-queue'],
  sources: ['clients', 'subscriptions'],
  fields: [
    field(
      'name',
      'text',
      'Up to 80 letters, digits, hyphens and underscores. End it with .fifo for a FIFO queue.',
      KEY_FIELD,
    ),
    attributeField('VisibilityTimeout'),
    attributeField('DelaySeconds'),
    attributeField('MessageRetentionPeriod'),
    attributeField('ReceiveMessageWaitTimeSeconds'),
    field('deadLetter.queue', 'text', 'The dead-letter queue. With maxReceiveCount, it sets RedrivePolicy.', {
      references: 'sqs-queue',
    }),
    field(
      'deadLetter.maxReceiveCount',
      'number',
      'How often a message is received before it is dead-lettered.',
      { min: 1, max: 1_000 },
    ),
    {
      ...attributeField('RedrivePolicy'),
      parts: [
        deadLetterTarget('Gets the messages that are received too often. It sets RedrivePolicy.'),
        field('maxReceiveCount', 'number', 'How often a message is received before it is dead-lettered.', {
          min: 1,
          max: 1_000,
          default: 10,
        }),
      ],
    },
    attributeField('ContentBasedDeduplication'),
    attributeField('MaximumMessageSize', ADVANCED),
    attributeField('RedriveAllowPolicy', ADVANCED),
    attributeField('DeduplicationScope', ADVANCED),
    ...COMMON_FIELDS,
  ],
};

export const SNS_TOPIC: KindDescription = {
  protocolName: 'Amazon SNS',
  type: 'SNS topic',
  role: 'topic',
  linksTo: [],
  fields: [
    field(
      'name',
      'text',
      'Up to 256 letters, digits, hyphens and underscores. End it with .fifo for a FIFO topic.',
      KEY_FIELD,
    ),
    field('attributes.DisplayName', 'text', 'A name for people.'),
    attributeField('ContentBasedDeduplication'),
    field('attributes.DeliveryPolicy', 'json', 'How deliveries to HTTP endpoints are retried.', ADVANCED),
    field(
      'attributes.ArchivePolicy',
      'json',
      'FIFO only: MessageRetentionPeriod, in days, for replays.',
      ADVANCED,
    ),
    ...COMMON_FIELDS,
  ],
};

export const SNS_SUBSCRIPTION: KindDescription = {
  protocolName: 'Amazon SNS',
  type: 'SNS subscription',
  role: 'route',
  linksTo: ['sns-topic', 'sqs-queue'],
  edge: 'subscription',
  hasDeliveries: true,
  fields: [
    field('topic', 'text', 'The topic to subscribe to.', { ...KEY_FIELD, references: 'sns-topic' }),
    field('queue', 'text', 'The name or ARN of the queue to deliver to. Give a queue, a url or a function.', {
      fixed: true,
      references: 'sqs-queue',
    }),
    field('url', 'text', 'The HTTP endpoint to deliver to. It must confirm the subscription.', {
      fixed: true,
    }),
    field('function', 'text', 'The configured function to deliver to.', { ...ADVANCED, fixed: true }),
    field('attributes.RawMessageDelivery', 'boolean', 'Deliver the body without the JSON envelope.', {
      default: false,
    }),
    field('attributes.FilterPolicy', 'json', 'Deliver only matching messages, such as {"color":["red"]}.'),
    field('attributes.FilterPolicyScope', 'choice', 'What the filter policy looks at.', {
      choices: ['MessageAttributes', 'MessageBody'],
      default: 'MessageAttributes',
    }),
    field('attributes.RedrivePolicy', 'json', 'deadLetterTargetArn: the queue for undeliverable messages.', {
      parts: [deadLetterTarget('Gets the messages that cannot be delivered. It sets RedrivePolicy.')],
    }),
    field('attributes.DeliveryPolicy', 'json', 'How deliveries to the HTTP endpoint are retried.', ADVANCED),
  ],
};
