import { parseResourceName } from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import type { GcpServices } from '../../services.ts';
import type { GetSubscriptionRequest, Subscription } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { shownSubscription } from '../subscription-view.ts';

/** Returns a subscription, named in the project of the request. */
export async function getSubscription(
  services: GcpServices,
  request: GetSubscriptionRequest,
): Promise<Subscription> {
  const info = services.catalog.requireSubscription(request.subscription);
  const { project } = parseResourceName(request.subscription, 'subscriptions');
  noteProject(services, request.subscription, 'subscriptions');
  const shown = shownSubscription(services, info, project);
  await services.placement.confirmed(info.id);
  return shown;
}
