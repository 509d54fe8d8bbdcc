import { create } from '@bufbuild/protobuf';
import { pageOfListing } from '../../requests/paging.ts';
import { parseResourceName, subscriptionChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  ListTopicSubscriptionsResponseSchema,
  type ListTopicSubscriptionsRequest,
  type ListTopicSubscriptionsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Names of the subscriptions attached to a topic, by id, whichever project they are in. */
export function listTopicSubscriptions(
  { catalog, client }: GcpServices,
  request: ListTopicSubscriptionsRequest,
): ListTopicSubscriptionsResponse {
  const { id } = catalog.requireTopic(request.topic);
  const { project } = parseResourceName(request.topic, 'topics');
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => catalog.subscriptionsOf(id, first),
      keyOf: (info) => info.id,
      includes: (info) => !info.resource.detached && client.sees('queue', subscriptionChannel(info.id)),
    },
    request,
  );
  const subscriptions = items.map((item) => catalog.projects.shownName(project, 'subscriptions', item.id));
  return create(ListTopicSubscriptionsResponseSchema, { subscriptions, nextPageToken });
}
