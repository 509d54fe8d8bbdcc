import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { Change, RegistryIndex } from '../../../../core/registry/types.ts';
import { forgetPolicy } from '../../iam/policies.ts';
import {
  SUBSCRIPTION_KIND,
  subscriptionInfo,
  TOPIC_KIND,
  withResource,
  type SubscriptionInfo,
} from '../../registry/records.ts';
import { queueSettings } from '../../registry/subscription-rules.ts';
import { DELETED_TOPIC, subscriptionChannel, topicChannel } from '../../names/resource-names.ts';
import { nameOfKey } from '../../../kit/access/namespaces.ts';
import type { GcpServices } from '../../services.ts';
import {
  DeadLetterPolicySchema,
  type DeadLetterPolicy,
  type DeleteTopicRequest,
  type Subscription,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { deleteLogIfAbandoned } from '../abandoned-logs.ts';

/** Groups by the topic's id, without its project. */
const BY_DEAD_LETTER_TOPIC: RegistryIndex = {
  kind: SUBSCRIPTION_KIND,
  groupOf: (entry) => deadLetterTopicOf(subscriptionInfo(entry))?.split('/').pop(),
};

/**
 * Deletes a topic. Its subscriptions keep their backlog but belong to no topic, not even to a new
 * one of the same name. Subscriptions that used it as their dead-letter topic keep those messages
 * from now on. Its log is deleted too, once no reader of another protocol is attached and no alias points to it.
 */
export async function deleteTopic(services: GcpServices, request: DeleteTopicRequest): Promise<Empty> {
  const { catalog, client, log } = services;
  const { id, version } = catalog.requireTopic(request.topic);
  const broker = catalog.grants.toManage(client, 'log', topicChannel(id));
  const changes: Change[] = [{ do: 'remove', kind: TOPIC_KIND, key: id, expected: version }];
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
  return create(EmptySchema);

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

function deadLetterTopicOf({ resource: { deadLetterPolicy } }: SubscriptionInfo): string | undefined {
  const topic = deadLetterPolicy?.deadLetterTopic;
  return topic === DELETED_TOPIC ? undefined : topic;
}

function withDeletedTopic({ deadLetterPolicy }: Subscription): DeadLetterPolicy {
  const maxDeliveryAttempts = deadLetterPolicy?.maxDeliveryAttempts ?? 0;
  return create(DeadLetterPolicySchema, { deadLetterTopic: DELETED_TOPIC, maxDeliveryAttempts });
}
