import { create } from '@bufbuild/protobuf';
import { badArgument } from '../../errors.ts';
import { parseProject } from '../../names/resource-names.ts';
import {
  ValidateMessageResponseSchema,
  type ValidateMessageRequest,
  type ValidateMessageResponse,
} from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { dataEncoding, type CompiledSchema } from '../compiled-schema.ts';
import { checkMatchStrictly, compileRequested, invalidData, matchData } from '../problems.ts';
import { MessageData } from '../../../kit/schemas/message-data.ts';
import { parseSchemaName } from '../names.ts';
import { definitionKey } from '../records.ts';
import type { SchemaServices } from '../revisions.ts';

/** Validates data against a stored schema, or against one in the request. */
export function validateMessage(
  services: SchemaServices,
  request: ValidateMessageRequest,
): ValidateMessageResponse {
  parseProject(request.parent);
  const encoding = dataEncoding(request.encoding);
  if (encoding === undefined) throw badArgument('encoding');
  const { schema, revisionInfo } = schemaOf(services, request);
  const match = matchData(schema, new MessageData(request.message), encoding);
  if (typeof match === 'string') throw invalidData({ schema, encoding, problem: match, revisionInfo });
  checkMatchStrictly(services.strict, match, revisionInfo);
  return create(ValidateMessageResponseSchema);
}

function schemaOf(
  { catalog, schemas }: SchemaServices,
  { schemaSpec }: ValidateMessageRequest,
): { readonly schema: CompiledSchema; readonly revisionInfo: string } {
  switch (schemaSpec.case) {
    case 'name': {
      const { info, revision } = schemas.requireRevision(parseSchemaName(catalog.projects, schemaSpec.value));
      return {
        schema: schemas.compiled(info, revision.id),
        revisionInfo: definitionKey(info.id, revision.id),
      };
    }
    case 'schema':
      return { schema: compileRequested(schemaSpec.value), revisionInfo: '' };
    default:
      throw badArgument('schema_spec');
  }
}
