/* The options that no script sets, by reason. */

type Reasons = Readonly<Record<string, readonly string[]>>;

const fields = (prefix: string, names: string): string[] => names.split(' ').map((name) => prefix + name);

/** These never decide whether, when, where or in what form a message arrives. */
export const EXEMPT: Reasons = {
  'It is a text for people': [...fields('* ', 'description tags labels userMetadata attributes.DisplayName')],
  'It is only stored and shown, outside strict mode': [
    ...fields('* ', 'enableBatchedOperations enableExpress attributes.Policy attributes.KmsMasterKeyId'),
    ...fields('servicebus-topic ', 'supportOrdering maxSizeInMegabytes'),
    ...fields(
      'sqs-queue attributes.',
      'SqsManagedSseEnabled KmsDataKeyReusePeriodSeconds FifoThroughputLimit',
    ),
    'sns-topic attributes.TracingConfig',
    ...fields('pubsub-topic ', 'kmsKeyName messageStoragePolicy'),
    '* messageTransforms.enabled',
    ...fields('amqp-queue arguments.x-', 'queue-mode queue-version stream-max-segment-size-bytes'),
    ...fields('kafka-topic configs.compression.', 'type gzip.level lz4.level zstd.level'),
    ...fields(
      'kafka-topic configs.',
      'errors file flush follower index leader local preallocate remote unclean',
    ),
    ...fields('kafka-topic configs.', 'max.decompressed min.insync segment.index segment.jitter'),
  ],
  'Only the broker sets it': ['pubsub-subscription topicMessageRetentionDuration', 'message own'],
  'It only names a consumer': ['amqp-shovel value.src-consumer-name'],
  'It only decides whether another definition is valid': [
    'sqs-queue attributes.RedriveAllowPolicy',
    ...fields('amqp-shovel value.', 'src-protocol dest-protocol'),
  ],
};

/** These do decide about messages, so the explorer cannot find a mistake in them. Each reason says what it lacks. */
export const GAPS: Reasons = {
  'A second namespace or user': [...fields('* ', 'vhost region accountId project'), 'mqtt-session user'],
  "Functions, which are a schedule's only targets with retries": [
    'sns-subscription function',
    'eventbridge-rule targets.function',
    ...fields('scheduler-schedule target.', 'function retry'),
  ],
  'An endpoint that issues or checks tokens and signatures': [
    'eventbridge-destination auth.oauth',
    'sns-topic attributes.SignatureVersion',
    ...fields('pubsub-subscription pushConfig.', 'oidcToken attributes'),
  ],
  'Times that the clock does not move, or that are shorter than its jumps': [
    'amqp-queue arguments.x-consumer-timeout',
    'amqp-policy definition.consumer-timeout',
    'eventbridge-destination ratePerSecond',
    'sqs-queue attributes.ReceiveMessageWaitTimeSeconds',
    ...fields('kafka-topic configs.segment.', 'ms bytes'),
  ],
  'A model of which queue a hash chooses': [...fields('amqp-exchange arguments.hash-', 'header property')],
  'Shovels that declare queues, add headers or end': [
    ...fields('amqp-shovel value.src-', 'queue-args predeclared consumer-args delete-after'),
    ...fields('amqp-shovel value.dest-', 'queue-args predeclared add-forward-headers add-timestamp-header'),
  ],
  'Messages with these fields of Service Bus': [
    ...fields('servicebus-rule correlationFilter.', 'to replyToSessionId'),
    ...fields('servicebus-subscription rules.correlationFilter.', 'to replyToSessionId'),
  ],
  'A model of it': [
    'eventbridge-rule targets.retry.maximumEventAgeInSeconds',
    'servicebus-queue maxSizeInMegabytes',
    ...fields('pubsub-topic schemaSettings.', 'firstRevisionId lastRevisionId'),
    'pubsub-subscription detached',
    'stray-queue',
  ],
};
