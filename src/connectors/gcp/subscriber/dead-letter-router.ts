import type { DeadLetterRouter } from '../../../core/dead-letter-types.ts';
import { deliveredFields, GCP_PROTOCOL } from '../messages/message-mapping.ts';
import { parseResourceName, topicChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import { decodeMessageFields, encodeMessageFields } from '../wire/message-fields.ts';

/**
 * Routes a message that reached its delivery limit to the log of the dead-letter topic. It becomes
 * a new message with the same data, attributes and ordering key, plus four attributes that name its
 * source. If the topic does not exist, this throws and the message stays in the subscription.
 */
export function deadLetterRouter({
  catalog,
  messageIds,
}: Pick<GcpServices, 'catalog' | 'messageIds'>): DeadLetterRouter {
  return (subscriptionId, deadLetter) => {
    const info = catalog.subscription(subscriptionId);
    const policy = info?.resource.deadLetterPolicy;
    const topic =
      policy === undefined
        ? undefined
        : catalog.topic(catalog.projects.linkedKey(subscriptionId, policy.deadLetterTopic, 'topics'));
    if (info === undefined || topic === undefined)
      throw new Error("The subscription's dead-letter topic does not exist");
    const channel = topicChannel(topic.id);
    if (catalog.broker.logStats(channel) === undefined)
      throw new Error("The dead-letter topic's log does not exist");
    const fields = decodeMessageFields(
      deliveredFields(info.id, { ...deadLetter, enqueuedAt: deadLetter.now }),
    );
    const { project, id } = parseResourceName(info.resource.name, 'subscriptions');
    const attributes = new Map(fields.attributes);
    attributes.set('CloudPubSubDeadLetterSourceDeliveryCount', String(deadLetter.receiveCount));
    attributes.set('CloudPubSubDeadLetterSourceSubscription', id);
    attributes.set('CloudPubSubDeadLetterSourceSubscriptionProject', project);
    attributes.set('CloudPubSubDeadLetterSourceTopicPublishTime', new Date(fields.publishTime).toISOString());
    const originBytes = encodeMessageFields({
      messageId: messageIds.next(),
      publishTime: deadLetter.now,
      orderingKey: fields.orderingKey,
      attributes,
    });
    return [{ channel, toLog: true, originProtocol: GCP_PROTOCOL, originBytes }];
  };
}
