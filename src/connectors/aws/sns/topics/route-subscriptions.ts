import type { ChannelName } from '../../../../core/channel-name.ts';
import type { Change } from '../../../../core/registry/types.ts';
import { attachInternalSubscriptions } from '../../../kit/resources/attach-subscriptions.ts';
import { FIFO_SUFFIX, queueArn, SNS_PREFIX } from '../../shared/names.ts';
import { routeQueueCreation, routeQueueOf } from '../../sqs/queues/route-queue.ts';
import { newLinkToken } from '../subscriptions/owner.ts';
import { storedQueueKey, type SubscriptionRecord } from '../subscriptions/subscription.ts';
import { SUBSCRIPTION_KIND } from './topic-registry.ts';
import type { AwsContext } from '../../shared/context.ts';

export const ROUTE_SUBSCRIPTION_ATTRIBUTES = { RawMessageDelivery: 'true' };

/** Subscribes the routes that wait for a new topic. */
export function routeSubscriptionChanges(services: AwsContext, topic: string): readonly Change[] {
  const { clock, config, ids } = services;
  const channel = (SNS_PREFIX + topic) as ChannelName;
  return attachInternalSubscriptions(services, { kind: 'sns-topic', id: topic, channel }, (name) => {
    const routeQueue = routeQueueOf(topic, name, topic.endsWith(FIFO_SUFFIX));
    const { queue, changes } = routeQueueCreation(clock, routeQueue);
    const endpoint = queueArn(config, routeQueue.key);
    const value: SubscriptionRecord = {
      topic,
      createdAt: Math.floor(clock.now() / 1000),
      protocol: 'sqs',
      endpoint,
      attributes: ROUTE_SUBSCRIPTION_ATTRIBUTES,
      subscriber: 'route',
      linkToken: newLinkToken(services),
      queueKey: storedQueueKey(config, endpoint),
    };
    const key = `${topic}:${ids.uuid()}`;
    return { queue, changes: [...changes, { do: 'put', kind: SUBSCRIPTION_KIND, key, value }] };
  });
}
