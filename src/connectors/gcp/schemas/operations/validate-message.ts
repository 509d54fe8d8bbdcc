import { create } from '@bufbuild/protobuf';
import { badArgument } from '../../errors.js';
import { parseProject } from '../../names/resource-names.js';
import {
  ValidateMessageResponseSchema,
  type ValidateMessageRequest,
  type ValidateMessageResponse,
} from '../../wire/gen/google/pubsub/v1/schema_pb.js';
import { dataEncoding, type CompiledSchema } from '../compiled-schema.js';
import { checkMatchStrictly, compileRequested, invalidData, matchData } from '../problems.js';
import { MessageData } from '../../../kit/schemas/message-data.js';
import { parseSchemaName } from '../names.js';
import { definitionKey } from '../records.js';
import type { SchemaServices } from '../revisions.js';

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
