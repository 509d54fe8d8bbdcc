import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../kit/resources/resource-kinds.js';

const seconds = (min: number, max: number, fallback: number) => ({
  min,
  max,
  default: fallback,
  unit: 'seconds',
});

const CONTENT_DEDUPLICATION = field(
  'attributes.ContentBasedDeduplication',
  'boolean',
  'FIFO only: a hash of the body is the deduplication id.',
  { default: false },
);

const COMMON_FIELDS = [
  field('attributes.Policy', 'json', 'The access policy.', ADVANCED),
  field('tags', 'map', 'Tags to add or change.', ADVANCED),
  field('region', 'text', 'With namespaces: the region to create it in.', { ...ADVANCED, fixed: true }),
  field('accountId', 'text', 'With namespaces: the account to create it in.', { ...ADVANCED, fixed: true }),
];

export const SQS_QUEUE: KindDescription = {
  protocolName: 'Amazon SQS',
  type: 'SQS queue',
  role: 'queue',
  linksTo: ['sqs-queue'],
  fields: [
    field(
      'name',
      'text',
      'Up to 80 letters, digits, hyphens and underscores. End it with .fifo for a FIFO queue.',
      KEY_FIELD,
    ),
    field(
      'attributes.VisibilityTimeout',
      'number',
      'How long a received message is hidden from other consumers.',
      seconds(0, 43_200, 30),
    ),
    field(
      'attributes.DelaySeconds',
      'number',
      'How long a new message waits before it can be received.',
      seconds(0, 900, 0),
    ),
    field(
      'attributes.MessageRetentionPeriod',
      'number',
      'How long a message is kept.',
      seconds(60, 1_209_600, 345_600),
    ),
    field(
      'attributes.ReceiveMessageWaitTimeSeconds',
      'number',
      'How long a receive waits for a message.',
      seconds(0, 20, 0),
    ),
    field('deadLetter.queue', 'text', 'The dead-letter queue. With maxReceiveCount, it sets RedrivePolicy.', {
      references: 'sqs-queue',
    }),
    field(
      'deadLetter.maxReceiveCount',
      'number',
      'How often a message is received before it is dead-lettered.',
      { min: 1, max: 1_000 },
    ),
    CONTENT_DEDUPLICATION,
    field('attributes.MaximumMessageSize', 'number', 'The size of the largest message.', {
      ...ADVANCED,
      min: 1_024,
      max: 1_048_576,
      default: 1_048_576,
      unit: 'bytes',
    }),
    field(
      'attributes.RedrivePolicy',
      'json',
      'deadLetterTargetArn and maxReceiveCount. Empty text removes it.',
      ADVANCED,
    ),
    field(
      'attributes.RedriveAllowPolicy',
      'json',
      'Which queues may use this one for dead letters.',
      ADVANCED,
    ),
    field('attributes.DeduplicationScope', 'choice', 'FIFO only: where a deduplication id must be unique.', {
      ...ADVANCED,
      choices: ['queue', 'messageGroup'],
      default: 'queue',
    }),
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
    CONTENT_DEDUPLICATION,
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
    field(
      'attributes.RedrivePolicy',
      'json',
      'deadLetterTargetArn: the queue for undeliverable messages.',
      ADVANCED,
    ),
    field('attributes.DeliveryPolicy', 'json', 'How deliveries to the HTTP endpoint are retried.', ADVANCED),
  ],
};
