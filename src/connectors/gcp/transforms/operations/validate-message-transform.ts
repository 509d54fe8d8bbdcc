import { create } from '@bufbuild/protobuf';
import { badArgument } from '../../errors.ts';
import { parseProject } from '../../names/resource-names.ts';
import {
  ValidateMessageTransformResponseSchema,
  type ValidateMessageTransformRequest,
  type ValidateMessageTransformResponse,
} from '../../wire/gen/polymq/pubsub/v1/message_transforms_pb.ts';
import type { TransformServices } from '../services.ts';
import { requireTransforms } from '../transform-check.ts';

/** Says whether a transform could be part of a topic or subscription; stores nothing. */
export async function validateMessageTransform(
  { sandbox }: TransformServices,
  { project, messageTransform }: ValidateMessageTransformRequest,
): Promise<ValidateMessageTransformResponse> {
  parseProject(project);
  if (messageTransform === undefined) throw badArgument('message_transform');
  await requireTransforms(sandbox, [messageTransform]);
  return create(ValidateMessageTransformResponseSchema);
}
