import { creationError, resourceExists } from '../../errors.ts';
import { checkNewSchemaId, parseProject } from '../../names/resource-names.ts';
import { noteProject } from '../../names/project-hint.ts';
import type { CreateSchemaRequest, Schema } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { compileRequested, definitionOf } from '../problems.ts';
import { newRevision, putDefinition, putSchema, requestSchema, type SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/** Creates a schema with its first revision. The name in the request's schema is ignored. */
export async function createSchema(services: SchemaServices, request: CreateSchemaRequest): Promise<Schema> {
  const { broker, schemas } = services;
  const project = parseProject(request.parent);
  const name = `${request.parent}/schemas/${request.schemaId}`;
  checkNewSchemaId(name, request.schemaId);
  noteProject(services, name, 'schemas');
  const id = services.catalog.projects.keyOf(name, 'schemas');
  const schema = requestSchema(request.schema);
  const compiled = compileRequested(schema);
  const definition = definitionOf(schema);
  if (schemas.get(id) !== undefined) throw resourceExists(id);
  const revision = newRevision(services);
  const record = { type: compiled.type, revisions: [revision] };
  const created = broker.change([putSchema(id, record, 0), putDefinition(id, revision.id, definition)]);
  await created.catch((caught: unknown) => {
    throw creationError(caught, id);
  });
  return schemaView({ project, info: { id, record }, revision, definition });
}
