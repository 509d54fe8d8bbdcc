/* The options that no script sets, by reason. */
import { fields } from '../conversations/talk.ts';
import { EXEMPT_SETTINGS } from './left-out-settings.ts';

/** These never decide whether, when, where or in what form a message arrives. */
export const EXEMPT: Readonly<Record<string, readonly string[]>> = {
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
    'pubsub-subscription pushConfig.attributes',
    '* messageTransforms.enabled',
    ...fields('amqp-queue arguments.x-', 'queue-mode queue-version stream-max-segment-size-bytes'),
    ...fields('kafka-group configs.', 'consumer.assignment.interval.ms share.assignment.interval.ms'),
    ...fields('kafka-topic configs.compression.', 'type gzip.level lz4.level zstd.level'),
    ...fields('kafka-topic configs.', 'file flush follower index leader local preallocate remote unclean'),
    ...fields('kafka-topic configs.', 'max.decompressed min.insync segment.index segment.jitter'),
  ],
  'Only the broker sets it': [
    ...fields('pubsub-subscription ', 'topicMessageRetentionDuration detached'),
    'message own',
  ],
  'It only names a consumer': ['amqp-shovel value.src-consumer-name'],
  'It only decides whether another definition is valid': [
    'sqs-queue attributes.RedriveAllowPolicy',
    ...fields('amqp-shovel value.', 'src-protocol dest-protocol'),
  ],
  ...EXEMPT_SETTINGS,
};

/** An entry also stands for the fields inside its kind or field, and `*` for any kind. */
export function covers(entry: string, option: string): boolean {
  const kind = option.split(' ')[0]!;
  return entry === kind || `${option}.`.startsWith(`${entry.replace('*', kind)}.`);
}
