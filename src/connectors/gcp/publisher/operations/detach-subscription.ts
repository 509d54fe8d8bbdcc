import { create } from '@bufbuild/protobuf';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { precondition } from '../../errors.ts';
import { SUBSCRIPTION_KIND, withResource } from '../../registry/records.ts';
import { subscriptionChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import { checkAttachedStrictly } from '../../strict/request-rules.ts';
import {
  DetachSubscriptionResponseSchema,
  type DetachSubscriptionRequest,
  type DetachSubscriptionResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/**
 * Detaches a subscription from its topic. It gets no more messages, and its backlog and message
 * leases are discarded. Idempotent, unless strict mode refuses the repetition.
 */
export async function detachSubscription(
  { catalog, client, strict }: GcpServices,
  request: DetachSubscriptionRequest,
): Promise<DetachSubscriptionResponse> {
  const { id, version, record, resource } = catalog.requireSubscription(request.subscription);
  checkAttachedStrictly(strict, resource);
  if (!resource.detached) {
    const queue = subscriptionChannel(id);
    const broker = catalog.grants.toManage(client, 'queue', queue);
    if (isInternalSubscriptionName(queue))
      throw precondition('This subscription belongs to a route. Pause or delete the route instead.');
    const value = withResource(record, { ...resource, detached: true });
    await broker.change([{ do: 'put', kind: SUBSCRIPTION_KIND, key: id, value, expected: version }]);
    client.noteChange('DetachSubscription', queue);
    // The queue behind an alias is another protocol's.
    if (broker.resolve(queue) === queue) {
      await broker.rewind({
        queue,
        log: undefined,
        wants: () => false,
        keeps: () => false,
        restoreMax: 0,
      });
    }
  }
  return create(DetachSubscriptionResponseSchema);
}
