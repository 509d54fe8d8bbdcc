import { parseResourceName } from '../../resource-names.js';
import type { GcpServices } from '../../services.js';
import type { GetSubscriptionRequest, Subscription } from '../../wire/gen/google/pubsub/v1/pubsub_pb.js';
import { shownSubscription } from '../subscription-view.js';

/** Answers a subscription under the project that was asked for: ids are global. */
export function getSubscription({ catalog }: GcpServices, request: GetSubscriptionRequest): Subscription {
  const info = catalog.requireSubscription(request.subscription);
  const { project } = parseResourceName(request.subscription, 'subscriptions');
  return shownSubscription({ catalog }, info, project);
}
