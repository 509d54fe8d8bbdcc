import { create } from '@bufbuild/protobuf';
import type { Change, RegistryIndex } from '../../../core/registry/types.ts';
import { forgetPolicy } from '../iam/policies.ts';
import {
  SUBSCRIPTION_KIND,
  subscriptionInfo,
  TOPIC_KIND,
  withResource,
  type SubscriptionInfo,
  type TopicInfo,
} from '../registry/records.ts';
import { queueSettings } from '../registry/subscription-rules.ts';
import { DELETED_TOPIC, subscriptionChannel, topicChannel } from '../names/resource-names.ts';
import { nameOfKey } from '../../kit/access/namespaces.ts';
import type { GcpServices } from '../services.ts';
import {
  DeadLetterPolicySchema,
  type DeadLetterPolicy,
  type Subscription,
} from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { deleteLogIfAbandoned, isAbandoned } from './abandoned-logs.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import { isInternalSubscriptionName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';

/** Groups by the topic's id, without its project. */
const BY_DEAD_LETTER_TOPIC: RegistryIndex = {
  kind: SUBSCRIPTION_KIND,
  groupOf: (entry) => deadLetterTopicOf(subscriptionInfo(entry))?.split('/').pop(),
};

/**
 * Deletes a topic. Its subscriptions keep their backlog but belong to no topic, not even to a new
 * one of the same name. Subscriptions that used it as their dead-letter topic keep those messages
 * from now on. Its log is deleted too, once no reader of another protocol is attached and no alias points to it.
 * With `ifEmpty`, it fails with `precondition` while the topic has subscriptions or its log has messages.
 */
export async function removeTopic(
  services: GcpServices,
  { id, version }: TopicInfo,
  { ifEmpty }: { readonly ifEmpty: boolean },
): Promise<void> {
  const { catalog, client, log } = services;
  const guards = ifEmpty ? await emptyTopicGuards(services, id) : [];
  const broker = catalog.grants.toManage(client, 'log', topicChannel(id));
  const changes: Change[] = [{ do: 'remove', kind: TOPIC_KIND, key: id, expected: version }, ...guards];
  const isSender = (info: SubscriptionInfo): boolean => {
    const topic = deadLetterTopicOf(info);
    return topic !== undefined && catalog.projects.linkedKey(info.id, topic, 'topics') === id;
  };
  const senders = [...broker.registry.scanGroup(BY_DEAD_LETTER_TOPIC, nameOfKey(id))]
    .map(subscriptionInfo)
    .filter(isSender);
  const others = senders.filter(({ record }) => record.topicId !== id);
  for (const info of [...catalog.subscriptionsOf(id), ...others]) {
    const isOrphan = info.record.topicId === id;
    const losesDeadLetterTopic = isSender(info);
    changes.push(...changesOf(info, { isOrphan, losesDeadLetterTopic }));
  }
  changes.push(...forgetPolicy(broker, 'topics', id));
  await broker.change(changes);
  client.noteChange('DeleteTopic', topicChannel(id));
  // The topic is gone whatever happens here, and the periodic clean-up tries again.
  await deleteLogIfAbandoned(services, id).catch((error: unknown) =>
    log.warn('Failed to delete the log of a deleted Pub/Sub topic', { topic: id, error }),
  );

  function changesOf(
    info: SubscriptionInfo,
    { isOrphan, losesDeadLetterTopic }: { isOrphan: boolean; losesDeadLetterTopic: boolean },
  ): Change[] {
    const { resource, record } = info;
    const topic = isOrphan ? DELETED_TOPIC : resource.topic;
    const after: Subscription = losesDeadLetterTopic
      ? { ...resource, topic, deadLetterPolicy: withDeletedTopic(resource) }
      : { ...resource, topic };
    const value = withResource(isOrphan ? { ...record, topicId: '' } : record, after);
    const puts: Change[] = [
      { do: 'put', kind: SUBSCRIPTION_KIND, key: info.id, value, expected: info.version },
    ];
    const channel = subscriptionChannel(info.id);
    // The queue behind an alias is another protocol's.
    if (
      !losesDeadLetterTopic ||
      broker.resolve(channel) !== channel ||
      broker.queueStats(channel) === undefined
    )
      return puts;
    const { deadLetter } = queueSettings(info.id, after);
    return [...puts, { do: 'update-queue', channel, settings: { deadLetter } }];
  }
}

/** Throws `precondition` unless the topic is unused and empty. The changes fail if a message arrives before them. */
async function emptyTopicGuards({ catalog }: GcpServices, id: string): Promise<readonly Change[]> {
  const broker = ownBrokerOf(catalog);
  const channel = topicChannel(id);
  await broker.refresh([channel]);
  const refuse = (reason: string): never => {
    throw new BrokerError('precondition', `Cannot delete the Pub/Sub topic '${id}': ${reason}`);
  };
  // A route's subscription keeps its backlog, and is removed by the route.
  for (const subscription of catalog.subscriptionsOf(id))
    if (!isInternalSubscriptionName(nameOfKey(subscription.id))) refuse('it still has subscriptions');
  const stats = broker.logStats(channel);
  if (stats?.channel === channel && stats.events > 0) refuse('it has messages');
  return isAbandoned(broker, channel) ? [{ do: 'delete-log', channel, ifEmpty: true }] : [];
}

function deadLetterTopicOf({ resource: { deadLetterPolicy } }: SubscriptionInfo): string | undefined {
  const topic = deadLetterPolicy?.deadLetterTopic;
  return topic === DELETED_TOPIC ? undefined : topic;
}

function withDeletedTopic({ deadLetterPolicy }: Subscription): DeadLetterPolicy {
  const maxDeliveryAttempts = deadLetterPolicy?.maxDeliveryAttempts ?? 0;
  return create(DeadLetterPolicySchema, { deadLetterTopic: DELETED_TOPIC, maxDeliveryAttempts });
}
