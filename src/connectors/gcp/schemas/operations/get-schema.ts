import { SchemaView, type GetSchemaRequest, type Schema } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { parseSchemaName } from '../names.ts';
import type { SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/** Returns a revision of a schema, by default the latest. The basic view omits the definition. */
export function getSchema({ catalog, schemas }: SchemaServices, request: GetSchemaRequest): Schema {
  const name = parseSchemaName(catalog.projects, request.name);
  const { info, revision } = schemas.requireRevision(name);
  const definition = request.view === SchemaView.BASIC ? undefined : schemas.definition(info.id, revision.id);
  return schemaView({ project: name.project, info, revision, definition });
}
