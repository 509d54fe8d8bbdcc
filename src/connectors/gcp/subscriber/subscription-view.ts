import type { SubscriptionInfo } from '../registry/records.ts';
import { resourceName } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import type { Subscription, Topic } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** A subscription as it is shown under a project. */
export function shownSubscription(
  { catalog }: Pick<GcpServices, 'catalog'>,
  { id, record, resource }: SubscriptionInfo,
  project: string,
): Subscription {
  const named: Subscription = { ...resource, name: resourceName(project, 'subscriptions', id) };
  return withTopicRetention(named, catalog.topic(record.topicId)?.resource);
}

/** Adds the topic's message retention to a subscription, if the topic has one. */
export function withTopicRetention(subscription: Subscription, topic: Topic | undefined): Subscription {
  const retention = topic?.messageRetentionDuration;
  return retention === undefined
    ? subscription
    : { ...subscription, topicMessageRetentionDuration: retention };
}
