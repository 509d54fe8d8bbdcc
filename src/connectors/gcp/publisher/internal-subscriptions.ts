import { create } from '@bufbuild/protobuf';
import type { Change } from '../../../core/registry/types.ts';
import { attachInternalSubscriptions } from '../../kit/resources/attach-subscriptions.ts';
import {
  parseResourceName,
  resourceName,
  subscriptionChannel,
  topicChannel,
} from '../names/resource-names.ts';
import { withDefaults } from '../registry/subscription-rules.ts';
import type { GcpServices } from '../services.ts';
import { subscriptionCreation } from '../subscriber/subscription-creation.ts';
import { SubscriptionSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Subscribes the routes that wait for a new topic. */
export function topicInternalSubscriptions(services: GcpServices, topicId: string): readonly Change[] {
  const { catalog, config } = services;
  return attachInternalSubscriptions(
    services,
    { kind: 'pubsub-topic', id: topicId, channel: topicChannel(topicId) },
    (internalSubscription) => {
      const topic = catalog.projects.reachableName(config.defaultProject, 'topics', topicId);
      const name = resourceName(
        parseResourceName(topic, 'topics').project,
        'subscriptions',
        internalSubscription,
      );
      const id = catalog.projects.keyOf(name, 'subscriptions');
      // An empty policy keeps the subscription from expiring.
      const request = create(SubscriptionSchema, { name, topic, expirationPolicy: {} });
      const subscription = withDefaults(request, config.defaultAckDeadlineSeconds);
      return {
        queue: subscriptionChannel(id),
        changes: subscriptionCreation(services, id, subscription, topicId),
      };
    },
  );
}
