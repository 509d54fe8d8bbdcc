import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import type { DeleteSubscriptionRequest } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { removalOf } from '../subscription-changes.ts';

/** Deletes a subscription with its backlog. The queue behind an alias is another protocol's and stays. */
export async function deleteSubscription(
  services: GcpServices,
  request: DeleteSubscriptionRequest,
): Promise<Empty> {
  const { broker, catalog } = services;
  await broker.change(removalOf(broker, catalog.requireSubscription(request.subscription)));
  return create(EmptySchema);
}
