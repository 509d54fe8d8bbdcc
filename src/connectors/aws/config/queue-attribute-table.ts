// The configuration schema reads this table at every start, before the connector is loaded, so this file imports nothing.

type AttributeValue =
  | {
      readonly type: 'number';
      readonly min: number;
      readonly max: number;
      readonly unit: 'seconds' | 'bytes';
      readonly default: number;
    }
  | { readonly type: 'boolean'; readonly default: boolean }
  | { readonly type: 'choice'; readonly choices: readonly string[]; readonly default: string }
  // The next two have no default. They are reported only when they are set, and an empty string removes them.
  | { readonly type: 'text'; readonly charsMax: number }
  | { readonly type: 'json' };

export type QueueAttribute = AttributeValue & {
  /** The description in the console's forms. */
  readonly help: string;
  /** Standard queues reject the attribute and do not report it. */
  readonly fifoOnly?: boolean;
};

const seconds = (min: number, max: number, fallback: number) =>
  ({ type: 'number', min, max, unit: 'seconds', default: fallback }) as const;

/**
 * Every SQS queue attribute that a client may set, in the order in which GetQueueAttributes returns them. Validation, defaults, the
 * configuration file's schema, the console's forms and the importers are all derived from this table.
 */
export const QUEUE_ATTRIBUTES = {
  DelaySeconds: { ...seconds(0, 900, 0), help: 'How long a new message waits before it can be received.' },
  MaximumMessageSize: {
    type: 'number',
    min: 1_024,
    max: 1_048_576,
    unit: 'bytes',
    default: 1_048_576,
    help: 'The size of the largest message.',
  },
  MessageRetentionPeriod: { ...seconds(60, 1_209_600, 345_600), help: 'How long a message is kept.' },
  ReceiveMessageWaitTimeSeconds: { ...seconds(0, 20, 0), help: 'How long a receive waits for a message.' },
  VisibilityTimeout: {
    ...seconds(0, 43_200, 30),
    help: 'How long a received message is hidden from other consumers.',
  },
  SqsManagedSseEnabled: { type: 'boolean', default: true, help: 'Stored and returned, without effect.' },
  KmsMasterKeyId: { type: 'text', charsMax: 2_048, help: 'Stored and returned, without effect.' },
  KmsDataKeyReusePeriodSeconds: {
    ...seconds(60, 86_400, 300),
    help: 'Returned only with KmsMasterKeyId, and without effect.',
  },
  Policy: { type: 'json', help: 'The access policy.' },
  RedrivePolicy: { type: 'json', help: 'deadLetterTargetArn and maxReceiveCount. Empty text removes it.' },
  RedriveAllowPolicy: { type: 'json', help: 'Which queues may use this one for dead letters.' },
  FifoQueue: {
    type: 'boolean',
    default: true,
    fifoOnly: true,
    help: 'True exactly if the name ends in .fifo.',
  },
  ContentBasedDeduplication: {
    type: 'boolean',
    default: false,
    fifoOnly: true,
    help: 'FIFO only: a hash of the body is the deduplication id.',
  },
  DeduplicationScope: {
    type: 'choice',
    choices: ['queue', 'messageGroup'],
    default: 'queue',
    fifoOnly: true,
    help: 'FIFO only: where a deduplication id must be unique.',
  },
  FifoThroughputLimit: {
    type: 'choice',
    choices: ['perQueue', 'perMessageGroupId'],
    default: 'perQueue',
    fifoOnly: true,
    help: 'FIFO only: perMessageGroupId requires the DeduplicationScope messageGroup.',
  },
} as const satisfies Readonly<Record<string, QueueAttribute>>;

export type QueueAttributeName = keyof typeof QUEUE_ATTRIBUTES;

/** The same table, for names that come from clients or files. */
export const QUEUE_ATTRIBUTES_BY_NAME: ReadonlyMap<string, QueueAttribute> = new Map(
  Object.entries(QUEUE_ATTRIBUTES),
);
