import type { Broker } from '../../../../core/broker-api.ts';
import { invalidSnsParameter, SNS_ERRORS } from '../../shared/errors.ts';
import { AwsError } from '../../wire/error.ts';

/** AWS's limits for an account. */
const STANDARD_TOPICS_MAX = 100_000;
const FIFO_TOPICS_MAX = 1_000;
/** AWS's limits for a topic. The FIFO limit also bounds the size of a publish's journal entry. */
const STANDARD_SUBSCRIPTIONS_MAX = 12_500_000;
const FIFO_SUBSCRIPTIONS_MAX = 100;
/** Of each kind: platform applications, platform endpoints, sandbox numbers and opt-outs. */
const CAPTURE_RESOURCES_MAX = 10_000;

/** The range and the default of the attribute MaximumMessageSize. */
export const MESSAGE_BYTES = { min: 1_024, max: 1_048_576, default: 262_144 } as const;
const LARGE_MESSAGE_SUBSCRIPTIONS_MAX = 100;
const LARGE_MESSAGE_PROTOCOLS = new Set(['sqs', 'firehose', 'lambda']);

export function messageBytesMax(attributes: Readonly<Record<string, string>>): number {
  return Number(attributes['MaximumMessageSize'] ?? MESSAGE_BYTES.default);
}

export function allowsLargeMessages(attributes: Readonly<Record<string, string>>): boolean {
  return messageBytesMax(attributes) > MESSAGE_BYTES.default;
}

/** Checks the subscriptions that a topic with large messages would have. Throws InvalidParameter. */
export function checkLargeMessageSubscriptions(
  subscriptions: readonly { readonly protocol: string }[],
): void {
  if (
    subscriptions.length <= LARGE_MESSAGE_SUBSCRIPTIONS_MAX &&
    subscriptions.every(({ protocol }) => LARGE_MESSAGE_PROTOCOLS.has(protocol))
  )
    return;
  throw invalidSnsParameter(
    `MaximumMessageSize: a topic with a value above ${MESSAGE_BYTES.default} can have at most ` +
      `${LARGE_MESSAGE_SUBSCRIPTIONS_MAX} subscriptions, and all of them must be SQS, Firehose or Lambda subscriptions`,
  );
}

/** Throws TopicLimitExceeded if another topic cannot be created. */
export function checkTopicCount(topics: { topicCount(fifo: boolean): number }, fifo: boolean): void {
  const max = fifo ? FIFO_TOPICS_MAX : STANDARD_TOPICS_MAX;
  if (topics.topicCount(fifo) < max) return;
  throw new AwsError(
    SNS_ERRORS.topicLimitExceeded,
    `At most ${max} ${fifo ? 'FIFO' : 'standard'} topics are allowed.`,
  );
}

/** Throws SubscriptionLimitExceeded if the topic cannot have another subscription. */
export function checkSubscriptionCount(
  topics: { subscriptionCount(topic: string): number },
  { name, fifo }: { readonly name: string; readonly fifo: boolean },
): void {
  const max = fifo ? FIFO_SUBSCRIPTIONS_MAX : STANDARD_SUBSCRIPTIONS_MAX;
  if (topics.subscriptionCount(name) < max) return;
  throw new AwsError(
    SNS_ERRORS.subscriptionLimitExceeded,
    `A ${fifo ? 'FIFO' : 'standard'} topic can have at most ${max} subscriptions.`,
  );
}

/** Throws unless the registry has room for another SMS or mobile push resource of a kind. */
export function checkEntryCount({ registry }: Broker, kind: string, plural: string): void {
  if (registry.count(kind) >= CAPTURE_RESOURCES_MAX)
    throw invalidSnsParameter(`At most ${CAPTURE_RESOURCES_MAX} ${plural} are allowed. Delete some first`);
}
