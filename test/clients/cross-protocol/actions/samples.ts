/* For each kind that can be created: a definition, and a value other than the default for each field. `$` stands for the kind, and `$hook` for a URL. */
type Definition = Record<string, unknown>;

interface Sample {
  readonly needs?: readonly (readonly [kind: string, definition: Definition])[];
  readonly definition: Definition;
  readonly values?: Definition;
  /** The fields that cannot be set or cleared alone. `special-updates.test.ts` has them. */
  readonly others?: readonly string[];
}

const NAMED = { name: '$' };
const FIFO = { name: '$.fifo' };
const PAIRS = { team: 'a', env: 'prod' };
const ARN = 'arn:aws:sqs:us-east-1:000000000000';
const POLICY = JSON.stringify({ Version: '2012-10-17', Statement: [] });
const RETRIES = { minDelayTarget: 1, maxDelayTarget: 5, numRetries: 2 };
const PATTERN = { source: ['shop'] };
const SHOVEL = { 'src-uri': 'amqp://', 'src-queue': '$', 'dest-uri': 'amqp://', 'dest-queue': '$-to' };

const ENTITY = {
  defaultMessageTimeToLive: 'P1D',
  status: 'Disabled',
  autoDeleteOnIdle: 'P2D',
  userMetadata: 'note',
};
const SENDING = { duplicateDetectionHistoryTimeWindow: 'PT20M', maxMessageSizeInKilobytes: 2048 };
const RECEIVING = {
  lockDuration: 'PT2M',
  maxDeliveryCount: 3,
  deadLetteringOnMessageExpiration: true,
  forwardTo: '$-to',
  forwardDeadLetteredMessagesTo: '$-to',
};

export const SAMPLES: Readonly<Record<string, Sample>> = {
  'sqs-queue': {
    needs: [['sqs-queue', { name: '$-dead.fifo' }]],
    definition: FIFO,
    values: {
      'attributes.VisibilityTimeout': '5',
      'attributes.DelaySeconds': '5',
      'attributes.MessageRetentionPeriod': '600',
      'attributes.ReceiveMessageWaitTimeSeconds': '5',
      'attributes.RedrivePolicy': JSON.stringify({
        deadLetterTargetArn: `${ARN}:$-dead.fifo`,
        maxReceiveCount: 3,
      }),
      'attributes.ContentBasedDeduplication': 'true',
      'attributes.MaximumMessageSize': '2048',
      'attributes.RedriveAllowPolicy': '{"redrivePermission":"denyAll"}',
      'attributes.DeduplicationScope': 'messageGroup',
      'attributes.Policy': POLICY,
      tags: PAIRS,
    },
    others: ['deadLetter.queue', 'deadLetter.maxReceiveCount'],
  },
  'sns-topic': {
    definition: FIFO,
    values: {
      'attributes.DisplayName': 'Shop',
      'attributes.ContentBasedDeduplication': 'true',
      'attributes.DeliveryPolicy': JSON.stringify({ http: { defaultHealthyRetryPolicy: RETRIES } }),
      'attributes.ArchivePolicy': '{"MessageRetentionPeriod":1}',
      'attributes.Policy': POLICY,
      tags: PAIRS,
    },
  },
  'sns-subscription': {
    needs: [
      ['sns-topic', NAMED],
      ['sqs-queue', NAMED],
    ],
    definition: { topic: '$', url: '$hook' },
    values: {
      'attributes.RawMessageDelivery': 'true',
      'attributes.FilterPolicy': '{"kind":["new"]}',
      'attributes.FilterPolicyScope': 'MessageBody',
      'attributes.RedrivePolicy': JSON.stringify({ deadLetterTargetArn: `${ARN}:$` }),
      'attributes.DeliveryPolicy': JSON.stringify({ healthyRetryPolicy: RETRIES }),
    },
  },
  'eventbridge-bus': { definition: NAMED, values: { description: 'note', tags: PAIRS } },
  'eventbridge-rule': {
    needs: [['sqs-queue', NAMED]],
    definition: { bus: 'default', name: '$', pattern: PATTERN },
    values: {
      schedule: 'rate(5 days)',
      targets: [{ queue: '$' }],
      enabled: false,
      description: 'note',
      tags: PAIRS,
    },
    others: ['pattern'],
  },
  'eventbridge-archive': {
    needs: [['eventbridge-bus', NAMED]],
    definition: { name: '$', bus: '$' },
    values: { pattern: PATTERN, retentionDays: 3, description: 'note' },
  },
  'eventbridge-destination': {
    definition: { name: '$', url: '$hook', auth: { apiKey: { name: 'k', value: 'v' } } },
    values: { method: 'PUT', ratePerSecond: 3, description: 'note' },
    others: ['url', 'auth'],
  },
  'scheduler-group': { definition: NAMED, values: { tags: PAIRS } },
  'scheduler-schedule': {
    needs: [
      ['sqs-queue', FIFO],
      ['sqs-queue', NAMED],
    ],
    definition: { name: '$', expression: 'cron(0 0 1 1 ? 2199)', target: { queue: '$' } },
    values: {
      expression: 'cron(0 0 2 1 ? 2199)',
      timezone: 'Europe/Paris',
      'target.input': 'hello',
      enabled: false,
      'target.messageGroupId': 'g',
      'target.deadLetterQueue': '$',
      'target.retry.maximumRetryAttempts': 3,
      'target.retry.maximumEventAgeInSeconds': 600,
      start: '2190-01-01T00:00:00.000Z',
      end: '2200-01-01T00:00:00.000Z',
      flexibleWindowMinutes: 5,
      deleteAfterCompletion: true,
      description: 'note',
    },
    others: ['queue', 'topic', 'function', 'bus', 'source', 'detailType', 'arn'].map(
      (name) => `target.${name}`,
    ),
  },
  'pubsub-topic': {
    definition: NAMED,
    values: { messageRetentionDuration: '86400s', labels: PAIRS },
    others: ['schemaSettings'],
  },
  'pubsub-subscription': {
    needs: [
      ['pubsub-topic', NAMED],
      ['pubsub-topic', { name: '$-dead' }],
    ],
    definition: { name: '$', topic: '$' },
    values: {
      ackDeadlineSeconds: 30,
      'pushConfig.pushEndpoint': '$hook',
      'deadLetterPolicy.deadLetterTopic': '$-dead',
      enableExactlyOnceDelivery: true,
      messageRetentionDuration: '86400s',
      retainAckedMessages: true,
      labels: PAIRS,
    },
    others: [
      'deadLetterPolicy.maxDeliveryAttempts',
      'retryPolicy.minimumBackoff',
      'retryPolicy.maximumBackoff',
    ],
  },
  'amqp-queue': { definition: { name: '$', durable: false } },
  'amqp-exchange': { definition: NAMED },
  'amqp-binding': {
    needs: [
      ['amqp-exchange', { name: '$', durable: false }],
      ['amqp-queue', { name: '$', durable: false }],
    ],
    definition: { source: '$', destination: '$' },
  },
  'amqp-shovel': {
    definition: { name: '$', value: SHOVEL },
    values: { value: { ...SHOVEL, 'ack-mode': 'on-publish' } },
  },
  'kafka-topic': {
    definition: NAMED,
    values: { configs: { 'retention.ms': '60000', 'max.message.bytes': '5000' } },
    others: ['partitions'],
  },
  'servicebus-queue': {
    needs: [['servicebus-queue', { name: '$-to' }]],
    definition: NAMED,
    values: { ...RECEIVING, ...ENTITY, ...SENDING, maxSizeInMegabytes: 2048 },
  },
  'servicebus-topic': { definition: NAMED, values: { ...ENTITY, ...SENDING } },
  'servicebus-subscription': {
    needs: [
      ['servicebus-topic', NAMED],
      ['servicebus-queue', { name: '$-to' }],
    ],
    definition: { topic: '$', name: 's' },
    values: { ...RECEIVING, ...ENTITY, deadLetteringOnFilterEvaluationExceptions: false },
  },
  'servicebus-rule': {
    needs: [
      ['servicebus-topic', NAMED],
      ['servicebus-subscription', { topic: '$', name: 's' }],
    ],
    definition: { topic: '$', subscription: 's', name: 'r' },
    values: { sqlFilter: 'a = 1', correlationFilter: { label: 'order' }, action: 'SET a = 2' },
  },
  'mqtt-session': {
    definition: NAMED,
    values: { subscriptions: [{ filter: 'a/#', qos: 1 }], expirySeconds: 600, user: 'ann' },
  },
  'mqtt-shared-subscription': { definition: { name: '$', filter: 'a/#' } },
  'mqtt-retained': {
    definition: { name: '$', payload: 'on' },
    values: { qos: 0, contentType: 'text/plain', userProperties: PAIRS },
    others: ['payload', 'payloadBase64'],
  },
  'native-queue': { definition: NAMED },
  'native-log': { definition: NAMED },
  alias: { definition: { alias: '$', channel: '$-first' }, values: { channel: '$-second' } },
  route: {
    needs: [['native-queue', NAMED]],
    definition: { name: '$', from: '$', to: '$-first' },
    values: {
      to: '$-second',
      'filter.attributes': PAIRS,
      'filter.key': 'k*',
      'filter.body': PATTERN,
      paused: true,
      key: 'fixed',
      keepTypes: true,
      encode: true,
      decode: true,
      standardJson: true,
      toKind: 'native-log',
    },
  },
};
