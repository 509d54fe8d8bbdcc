/*
 * The values between which each setting changes over a backlog. None of them lets a message go: what a limit removes goes to a side queue.
 * The keys are the options of `fields/declared.ts`, and `settings.test.ts` fails for one that is missing here.
 */
import { arnOf } from '../../../support/uniform-clients/aws.ts';
import { topicOf } from '../../../support/uniform-clients/pubsub.ts';

export interface Setting {
  /** Null removes the setting. */
  readonly values: readonly unknown[];
  /** Fields that every change has too, by their paths. */
  readonly beside?: Readonly<Record<string, unknown>>;
  /** The key in `SUBJECTS` of its system, if that is not the setting's kind of resource. */
  readonly subject?: string;
  /** It applies only to these kinds of queue. */
  readonly queues?: readonly string[];
  /** One of its values lets later messages overtake earlier ones. */
  readonly reorders?: true;
  /** The fields that undo a value under which clients cannot send or receive. They follow the change at once. */
  readonly reopenedBy?: Readonly<Record<string, unknown>>;
}

const HOUR_MS = 3_600_000;
const DAY_SECONDS = 86_400;
const BOTH = [true, false];
const of = (...values: readonly unknown[]): Setting => ({ values });

function under(prefix: string, table: Readonly<Record<string, Setting>>): Record<string, Setting> {
  return Object.fromEntries(Object.entries(table).map(([name, setting]) => [prefix + name, setting]));
}

const SQS_SIDE = arnOf('sqs', '<side>');
const fifo = (...values: readonly unknown[]): Setting => ({ values, queues: ['sqs-fifo'] });

const RETRY_POLICIES = [1, 30].map((delay) => ({
  numRetries: 100,
  minDelayTarget: delay,
  maxDelayTarget: delay,
}));

const AWS = {
  ...under('sqs-queue attributes.', {
    VisibilityTimeout: of(300, 43_200),
    // A standard queue promises no order anyway.
    DelaySeconds: of(0, 1, 2),
    MessageRetentionPeriod: of(3600, 14 * DAY_SECONDS),
    ReceiveMessageWaitTimeSeconds: of(0, 20),
    MaximumMessageSize: of(1024, 1_048_576),
    RedrivePolicy: of(
      '',
      ...[1, 2, 1000].map((maxReceiveCount) => ({ deadLetterTargetArn: SQS_SIDE, maxReceiveCount })),
    ),
    ContentBasedDeduplication: fifo(...BOTH),
    DeduplicationScope: fifo('queue', 'messageGroup'),
  }),
  'sqs-queue deadLetter': of(...[1, 1000].map((maxReceiveCount) => ({ queue: '<side>', maxReceiveCount }))),
  ...under('sns-topic attributes.', {
    ContentBasedDeduplication: fifo(...BOTH),
    ArchivePolicy: fifo({}, { MessageRetentionPeriod: 1 }, { MessageRetentionPeriod: 7 }),
    FifoThroughputScope: fifo('MessageGroup'),
    DeliveryPolicy: {
      subject: 'sns-webhook-topic',
      values: RETRY_POLICIES.map((defaultHealthyRetryPolicy) => ({ http: { defaultHealthyRetryPolicy } })),
    },
    SignatureVersion: { subject: 'sns-webhook-topic', values: ['1', '2'] },
  }),
  ...under('sns-subscription attributes.', {
    RawMessageDelivery: of(...BOTH),
    FilterPolicy: of({}, { lane: [{ prefix: 'k' }] }, { absent: [{ exists: false }] }),
    FilterPolicyScope: of('MessageAttributes', 'MessageBody'),
    RedrivePolicy: of('', { deadLetterTargetArn: SQS_SIDE }),
    DeliveryPolicy: {
      subject: 'sns-webhook',
      values: RETRY_POLICIES.map((healthyRetryPolicy) => ({ healthyRetryPolicy })),
    },
  }),
  ...under('eventbridge-destination ', {
    url: of('<url>?first', '<url>?second'),
    method: of('POST', 'PUT'),
    ratePerSecond: of(100, 300),
    auth: of(
      { apiKey: { name: 'other', value: 'changed' } },
      { basic: { username: 'user', password: 'secret' } },
    ),
  }),
  ...under('eventbridge-rule ', {
    pattern: of({ source: [{ prefix: '' }] }, { detail: { text: [{ exists: true }] } }),
    targets: of(
      [{ id: 'queue', queue: '<side>' }],
      [{ id: 'other', queue: '<queue>', inputPath: '$.detail' }],
    ),
    enabled: { values: BOTH, reopenedBy: { enabled: true } },
  }),
};

const transform = (disabled: boolean): object[] => [
  { javascriptUdf: { functionName: 'same', code: 'function same(message) { return message; }' }, disabled },
];
const deadLetters = (maxDeliveryAttempts: number): object => ({
  deadLetterTopic: topicOf('<side>'),
  maxDeliveryAttempts,
});

const PUB_SUB = {
  ...under('pubsub-subscription ', {
    ackDeadlineSeconds: of(300, 600),
    deadLetterPolicy: of(null, deadLetters(5), deadLetters(100)),
    enableExactlyOnceDelivery: of(...BOTH),
    messageRetentionDuration: of('3600s', '604800s'),
    retainAckedMessages: of(...BOTH),
    retryPolicy: of(
      ...['0s', '0.02s'].map((backoff) => ({ minimumBackoff: backoff, maximumBackoff: backoff })),
    ),
    pushConfig: {
      subject: 'pubsub-push',
      // Without an endpoint, the backlog waits for a pull.
      values: [
        {},
        { pushEndpoint: '<url>?other' },
        { pushEndpoint: '<url>', noWrapper: { writeMetadata: true } },
      ],
      reopenedBy: { pushConfig: { pushEndpoint: '<url>' } },
    },
    expirationPolicy: of({}, { ttl: `${31 * DAY_SECONDS}s` }),
    messageTransforms: of([], transform(true), transform(false)),
  }),
  ...under('pubsub-topic ', {
    messageRetentionDuration: of('3600s', '604800s'),
    messageTransforms: of([], transform(true), transform(false)),
  }),
};

const statuses = (...values: readonly string[]): Setting => ({ values, reopenedBy: { status: 'Active' } });
const ENTITY = {
  defaultMessageTimeToLive: of('PT1H', 'P14D'),
  autoDeleteOnIdle: of('PT1H', 'P14D'),
};
const SENT_TO = {
  duplicateDetectionHistoryTimeWindow: of('PT1M', 'PT1H'),
  maxMessageSizeInKilobytes: of(1, 1024),
};
const RECEIVED_FROM = {
  ...ENTITY,
  status: statuses('Active', 'Disabled', 'SendDisabled', 'ReceiveDisabled'),
  lockDuration: of('PT4M', 'PT5M'),
  maxDeliveryCount: of(1, 2, 1000),
  deadLetteringOnMessageExpiration: of(...BOTH),
  // A client cannot receive from a queue that forwards.
  forwardTo: {
    values: ['', '<side>'],
    queues: ['servicebus', 'subscription'],
    reopenedBy: { forwardTo: '' },
  },
  forwardDeadLetteredMessagesTo: {
    values: ['', '<side>'],
    beside: { maxDeliveryCount: 1 },
    reopenedBy: { forwardDeadLetteredMessagesTo: '' },
    reorders: true,
  },
} satisfies Record<string, Setting>;

const SERVICE_BUS = {
  ...under('servicebus-queue ', { ...RECEIVED_FROM, ...SENT_TO, maxSizeInMegabytes: of(1024, 2048) }),
  ...under('servicebus-subscription ', {
    ...RECEIVED_FROM,
    deadLetteringOnFilterEvaluationExceptions: of(...BOTH),
    rules: of(
      [{ name: 'all', sqlFilter: '1=1' }],
      [{ name: 'numbered', sqlFilter: 'sys.SequenceNumber >= 0' }],
    ),
  }),
  ...under('servicebus-rule ', {
    sqlFilter: of("lane LIKE 'k%'", 'sys.SequenceNumber >= 0'),
    correlationFilter: of({ contentType: 'text/plain' }, { label: 'label' }),
    action: { values: ["SET changed = 'yes'", 'REMOVE lane'], beside: { sqlFilter: '1=1' } },
  }),
  ...under('servicebus-topic ', {
    ...ENTITY,
    ...SENT_TO,
    status: statuses('Active', 'Disabled', 'SendDisabled'),
  }),
};

const TO_SIDE = { 'definition.dead-letter-exchange': '', 'definition.dead-letter-routing-key': '<side>' };
const quorum = (setting: Setting): Setting => ({ ...setting, queues: ['quorum'] });
const retrying = (beside: Record<string, unknown>, ...values: readonly unknown[]): Setting =>
  quorum({ values, beside, reorders: true });

const AMQP = {
  ...under('amqp-policy definition.', {
    'consumer-timeout': of(HOUR_MS, 2 * HOUR_MS),
    'dead-letter-exchange': { values: [''], beside: { 'definition.dead-letter-routing-key': '<side>' } },
    'dead-letter-routing-key': {
      values: ['<side>', 'other'],
      beside: { 'definition.dead-letter-exchange': '' },
    },
    'dead-letter-strategy': quorum({
      values: ['at-most-once', 'at-least-once'],
      beside: { ...TO_SIDE, 'definition.overflow': 'reject-publish', 'definition.delivery-limit': 1 },
    }),
    'delivery-limit': quorum({ values: [0, 1, 100], beside: TO_SIDE }),
    expires: of(HOUR_MS, 2 * HOUR_MS),
    // A held message that is released into a full queue is dropped after later ones.
    'max-length': { values: [4, 100], beside: TO_SIDE, reorders: true },
    'max-length-bytes': { values: [100, 100_000], beside: TO_SIDE, reorders: true },
    'max-age': { values: ['1h', '1D'], queues: ['stream'] },
    'message-ttl': of(HOUR_MS, 2 * HOUR_MS),
    overflow: {
      values: ['drop-head', 'reject-publish', 'reject-publish-dlx'],
      beside: { 'definition.max-length': 100 },
    },
    'delayed-retry-type': retrying(
      { 'definition.delayed-retry-min': 20 },
      'all',
      'failed',
      'returned',
      'disabled',
    ),
    'delayed-retry-min': retrying({ 'definition.delayed-retry-type': 'all' }, 1, 50),
    'delayed-retry-max': retrying(
      { 'definition.delayed-retry-type': 'all', 'definition.delayed-retry-min': 10 },
      10,
      50,
    ),
    'group-mode': { values: ['ordered', 'fair'], beside: { 'definition.group-header': 'lane' } },
    // A message without the header waits for no other.
    'group-header': {
      values: ['lane', 'absent'],
      beside: { 'definition.group-mode': 'ordered' },
      reorders: true,
    },
  }),
  ...under('amqp-shovel value.', {
    'dest-queue': of('<queue>', '<side>'),
    'src-prefetch-count': of(1, 100),
    'ack-mode': of('on-confirm'),
    'reconnect-delay': of(0.01, 5),
    'src-delete-after': of('never', 1000),
    'dest-add-forward-headers': of(...BOTH),
    'dest-add-timestamp-header': of(...BOTH),
    'dest-publish-properties': of({}, { content_type: 'text/plain' }),
    'src-predeclared': of(...BOTH),
    'dest-predeclared': of(...BOTH),
    'src-consumer-args': of({}, { 'x-priority': 1 }),
  }),
};

const KAFKA = under('kafka-topic configs.', {
  // Compaction spares the records of the last hour, which are all of them.
  'cleanup.policy': {
    values: ['delete', 'compact', 'compact,delete'],
    beside: { 'configs.min.compaction.lag.ms': String(HOUR_MS) },
  },
  'delete.retention.ms': of('0', String(HOUR_MS)),
  'errors.deadletterqueue.group.enable': of('true', 'false'),
  'max.compaction.lag.ms': of('1', String(HOUR_MS)),
  'min.compaction.lag.ms': of('0', String(HOUR_MS)),
  'min.cleanable.dirty.ratio': of('0', '1'),
  'max.message.bytes': of('2000', '1000000'),
  'message.timestamp.after.max.ms': of(String(1000 * HOUR_MS), '9223372036854775807'),
  'message.timestamp.before.max.ms': of(String(1000 * HOUR_MS), '9223372036854775807'),
  'message.timestamp.type': of('CreateTime', 'LogAppendTime'),
  'retention.bytes': of('-1', '1000000'),
  'retention.ms': of('-1', String(1000 * HOUR_MS)),
  'segment.bytes': of('1048576', '1073741824'),
  'segment.ms': of('1', String(HOUR_MS)),
});

const DEAD_LETTER_TOPIC = {
  'configs.errors.deadletterqueue.topic.name': '<side>',
  'configs.errors.deadletterqueue.copy.record.enable': true,
};

const SHARE_GROUP = under('kafka-group configs.', {
  'errors.deadletterqueue.topic.name': of('', '<side>'),
  'errors.deadletterqueue.copy.record.enable': of(...BOTH),
  'share.auto.offset.reset': of('earliest', 'latest', 'by_duration:PT1S'),
  'share.delivery.count.limit': { values: [2, 10], beside: DEAD_LETTER_TOPIC },
  'share.heartbeat.interval.ms': of(5000, 10_000),
  'share.isolation.level': of('read_committed', 'read_uncommitted'),
  'share.partition.max.record.locks': of(100, 2000),
  'share.record.lock.duration.ms': of(300_000, 600_000),
  'share.renew.acknowledge.enable': of(...BOTH),
  'share.session.timeout.ms': of(45_000, 60_000),
});

const OTHERS = {
  'alias channel': of('<queue>', '<side>'),
  // Kafka can only add partitions, after which a key may go to another one.
  'kafka-topic partitions': { values: [3], reorders: true as const },
  ...under('mqtt-session ', {
    expirySeconds: of(3600, DAY_SECONDS),
    subscriptions: of(
      ...[1, 2].flatMap((qos) => ['#', '+'].map((end) => [{ filter: `<address>/${end}`, qos }])),
    ),
  }),
  ...under('route ', {
    to: of('<queue>', '<side>'),
    toKind: of('native-queue'),
    paused: of(...BOTH),
    key: of('fixed', '{key}'),
    keepTypes: of(...BOTH),
    decode: of(...BOTH),
    standardJson: { values: BOTH, beside: { decode: true } },
    'filter.attributes': of({ lane: 'k*' }, { lane: ['k0', 'k1'] }),
    'filter.key': { values: ['k*', ['k0', 'k1']], queues: ['sqs-fifo', 'pubsub-ordered', 'kafka'] },
  }),
};

export const SETTINGS: Readonly<Record<string, Setting>> = {
  ...AWS,
  ...PUB_SUB,
  ...SERVICE_BUS,
  ...AMQP,
  ...KAFKA,
  ...SHARE_GROUP,
  ...OTHERS,
};
