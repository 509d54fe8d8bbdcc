import { nextTurn } from '../../../../base/turn.ts';
import { invalidArgument, precondition } from '../../errors.ts';
import type { CommitSchemaRequest, Schema } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import type { CompiledSchema } from '../compiled-schema.ts';
import { compileRequested, definitionOf } from '../problems.ts';
import { parseSchemaName } from '../names.ts';
import type { SchemaInfo } from '../records.ts';
import { addRevision, requestSchema, type SchemaServices } from '../revisions.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import { schemaView } from '../views.ts';

/**
 * Adds a revision. It must have the schema's type and be compatible with all existing revisions. It
 * may be identical to one of them.
 */
export async function commitSchema(services: SchemaServices, request: CommitSchemaRequest): Promise<Schema> {
  const { schemas } = services;
  const { project, id } = parseSchemaName(services.catalog.projects, request.name);
  const info = schemas.require(id);
  const schema = requestSchema(request.schema);
  const compiled = compileRequested(schema);
  const definition = definitionOf(schema);
  if (compiled.type !== info.record.type) {
    throw invalidArgument(`The type of a schema cannot change: it is ${info.record.type}.`);
  }
  await checkFollowsAll(services, info, compiled);
  const revision = await addRevision(services, info, definition);
  return schemaView({ project, info, revision, definition });
}

async function checkFollowsAll(
  { schemas }: SchemaServices,
  info: SchemaInfo,
  compiled: CompiledSchema,
): Promise<void> {
  for (const { id } of info.revisions) {
    // A stored revision may have to be compiled first, so yield to other requests between
    // revisions.
    if (info.revisions.length > 1) await nextTurn();
    try {
      compiled.checkFollows(schemas.compiled(info, id));
    } catch (caught) {
      if (!(caught instanceof SchemaError)) throw caught;
      throw precondition(`The schema is incompatible with revision '${id}': ${caught.message}.`);
    }
  }
}
