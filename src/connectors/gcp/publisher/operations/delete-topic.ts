import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { GcpServices } from '../../services.ts';
import type { DeleteTopicRequest } from '../../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { removeTopic } from '../topic-deletion.ts';

/** Deletes a topic, whether or not it has subscriptions and messages. */
export async function deleteTopic(services: GcpServices, request: DeleteTopicRequest): Promise<Empty> {
  await removeTopic(services, services.catalog.requireTopic(request.topic), { ifEmpty: false });
  return create(EmptySchema);
}
