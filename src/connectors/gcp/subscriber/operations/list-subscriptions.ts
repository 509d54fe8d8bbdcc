import { create } from '@bufbuild/protobuf';
import { pageOfListing } from '../../requests/paging.ts';
import { SUBSCRIPTION_KIND, subscriptionInfo } from '../../registry/records.ts';
import { parseProject, subscriptionChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  ListSubscriptionsResponseSchema,
  type ListSubscriptionsRequest,
  type ListSubscriptionsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { shownSubscription } from '../subscription-view.ts';

/** Lists a project's subscriptions by id. */
export function listSubscriptions(
  services: GcpServices,
  request: ListSubscriptionsRequest,
): ListSubscriptionsResponse {
  const { registry } = services.broker;
  const project = parseProject(request.project);
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => registry.scan(SUBSCRIPTION_KIND, first),
      keyOf: ({ key }) => key,
      includes: ({ key }) =>
        services.catalog.projects.includes(project, 'subscriptions', key) &&
        services.client.sees('queue', subscriptionChannel(key)),
    },
    request,
  );
  const subscriptions = items.map((entry) => shownSubscription(services, subscriptionInfo(entry), project));
  return create(ListSubscriptionsResponseSchema, { subscriptions, nextPageToken });
}
