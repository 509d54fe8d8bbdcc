import { create } from '@bufbuild/protobuf';
import { parseProject } from '../../names/resource-names.ts';
import {
  ValidateSchemaResponseSchema,
  type ValidateSchemaRequest,
  type ValidateSchemaResponse,
} from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileRequested } from '../problems.ts';
import { requestSchema, type SchemaServices } from '../revisions.ts';

/** Says whether a definition could be created; stores nothing. */
export function validateSchema(
  _services: SchemaServices,
  request: ValidateSchemaRequest,
): ValidateSchemaResponse {
  parseProject(request.parent);
  compileRequested(requestSchema(request.schema));
  return create(ValidateSchemaResponseSchema);
}
