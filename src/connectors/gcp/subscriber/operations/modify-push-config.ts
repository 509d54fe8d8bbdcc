import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import { PushConfigSchema, type ModifyPushConfigRequest } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { storeSubscription } from '../subscription-changes.ts';

/**
 * Sets a subscription's push endpoint. An empty config makes it a pull subscription. The backlog is
 * kept.
 */
export async function modifyPushConfig(
  services: GcpServices,
  { subscription, pushConfig }: ModifyPushConfigRequest,
): Promise<Empty> {
  const info = services.catalog.requireSubscription(subscription);
  const changed = { ...info.resource, pushConfig: pushConfig ?? create(PushConfigSchema) };
  await storeSubscription(services, info, changed, true);
  return create(EmptySchema);
}
