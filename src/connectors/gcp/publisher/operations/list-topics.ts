import { create } from '@bufbuild/protobuf';
import { pageOfListing } from '../../requests/paging.ts';
import { TOPIC_KIND, topicInfo } from '../../registry/records.ts';
import { parseProject, resourceName, topicChannel } from '../../names/resource-names.ts';
import type { GcpServices } from '../../services.ts';
import {
  ListTopicsResponseSchema,
  type ListTopicsRequest,
  type ListTopicsResponse,
} from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Lists a project's topics by id. */
export function listTopics(services: GcpServices, request: ListTopicsRequest): ListTopicsResponse {
  const { registry } = services.broker;
  const project = parseProject(request.project);
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => registry.scan(TOPIC_KIND, first),
      keyOf: ({ key }) => key,
      includes: ({ key }) =>
        services.catalog.projects.includes(project, 'topics', key) &&
        services.client.sees('log', topicChannel(key)),
    },
    request,
  );
  const topics = items.map((entry) => ({
    ...topicInfo(entry).resource,
    name: resourceName(project, 'topics', entry.key),
  }));
  return create(ListTopicsResponseSchema, { topics, nextPageToken });
}
