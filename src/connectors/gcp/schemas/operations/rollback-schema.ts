import { badArgument, resourceNotFound } from '../../errors.ts';
import type { RollbackSchemaRequest, Schema } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { parseSchemaName } from '../names.ts';
import { definitionKey } from '../records.ts';
import { addRevision, type SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/** Adds a revision with the definition of an earlier one. */
export async function rollbackSchema(
  services: SchemaServices,
  request: RollbackSchemaRequest,
): Promise<Schema> {
  const { schemas } = services;
  const { project, id } = parseSchemaName(services.catalog.projects, request.name);
  const info = schemas.require(id);
  const { revisionId } = request;
  if (revisionId === '') throw badArgument('revision_id');
  if (info.revisions.every((each) => each.id !== revisionId)) {
    throw resourceNotFound(definitionKey(id, revisionId));
  }
  const definition = schemas.definition(id, revisionId);
  const revision = await addRevision(services, info, definition);
  return schemaView({ project, info, revision, definition });
}
