import type { Change } from '../../../core/registry/types.ts';
import { subscriptionChannel, topicChannel } from '../names/resource-names.ts';
import { pushOwnerOf } from '../push/push-owner.ts';
import { SUBSCRIPTION_KIND, subscriptionRecord } from '../registry/records.ts';
import { queueSettings } from '../registry/subscription-rules.ts';
import type { GcpServices } from '../services.ts';
import type { Subscription } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** The changes that create a subscription and its queue. */
export function subscriptionCreation(
  services: GcpServices,
  id: string,
  subscription: Subscription,
  topicId: string,
): readonly Change[] {
  const { catalog, clock } = services;
  const createdAt = catalog.creationTimes.of(SUBSCRIPTION_KIND, id, clock.now());
  const value = subscriptionRecord(subscription, {
    topicId,
    createdAt,
    ...pushOwnerOf(services, subscription, topicId),
  });
  return [
    {
      do: 'create-queue',
      channel: subscriptionChannel(id),
      settings: queueSettings(id, subscription),
      ifMissing: true,
      // Fan-out, Seek and snapshots stay within one partition.
      at: { log: topicChannel(topicId) },
    },
    { do: 'put', kind: SUBSCRIPTION_KIND, key: id, value, expected: 0 },
  ];
}
