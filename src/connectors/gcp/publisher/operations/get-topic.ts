import { resourceName, parseResourceName } from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import type { GcpServices } from '../../services.ts';
import type { GetTopicRequest, Topic } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';

/** Returns a topic, named in the project of the request. */
export function getTopic(services: GcpServices, request: GetTopicRequest): Topic {
  const { id, resource } = services.catalog.requireTopic(request.topic);
  const { project } = parseResourceName(request.topic, 'topics');
  noteProject(services, request.topic, 'topics');
  return { ...resource, name: resourceName(project, 'topics', id) };
}
