import type { SubscriptionInfo, TopicInfo } from './registry/records.ts';
import type { Subscription, Topic } from './wire/gen/google/pubsub/v1/pubsub_pb.ts';
import type { PublishedMessage } from './wire/publish.ts';

/**
 * The hooks through which schemas, push and message transforms check resources and process
 * messages. Each feature adds its steps when the connector is constructed, and the operations run
 * them in that order.
 */
export interface Extensions {
  readonly topicChecks: ResourceCheck<Topic>[];
  readonly subscriptionChecks: ResourceCheck<Subscription>[];
  /** Publish runs these only for topics that have schema settings or message transforms. */
  readonly publishSteps: PublishStep[];
  /** Pull, StreamingPull and push run these only for subscriptions that have message transforms. */
  readonly deliverySteps: DeliveryStep[];
}

/**
 * Checks a resource before it is stored, after the connector's own checks. `before` is the stored
 * resource, or undefined on creation. An error that it throws becomes the call's status.
 */
export type ResourceCheck<T> = (resource: T, before: T | undefined) => void | Promise<void>;

/**
 * Checks or changes the messages of one Publish, or throws to refuse them all. The result has one
 * element for each message. An undefined element drops that message, which gets an id but is not
 * stored.
 */
export type PublishStep = (
  topic: TopicInfo,
  messages: readonly (PublishedMessage | undefined)[],
) => readonly (PublishedMessage | undefined)[] | Promise<readonly (PublishedMessage | undefined)[]>;

/**
 * A message as it is delivered: its body, and an encoded PubsubMessage without data (see
 * `wire/message-fields.ts`).
 */
export interface HandedMessage {
  readonly data: Uint8Array;
  readonly fields: Uint8Array;
}

/** `drop` acknowledges the message instead of delivering it. `refuse` requeues it like a nack. */
export type DeliveryVerdict = HandedMessage | 'drop' | 'refuse';

export type DeliveryStep = (
  subscription: SubscriptionInfo,
  message: HandedMessage,
) => DeliveryVerdict | Promise<DeliveryVerdict>;

export function noExtensions(): Extensions {
  return { topicChecks: [], subscriptionChecks: [], publishSteps: [], deliverySteps: [] };
}

/** Runs checks one after the other. */
export async function runChecks<T>(
  checks: readonly ResourceCheck<T>[],
  resource: T,
  before: T | undefined,
): Promise<void> {
  for (const check of checks) await check(resource, before);
}
