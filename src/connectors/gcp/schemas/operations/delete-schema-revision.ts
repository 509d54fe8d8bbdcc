import { badArgument, precondition } from '../../errors.ts';
import type { DeleteSchemaRevisionRequest, Schema } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { parseSchemaName } from '../names.ts';
import { DEFINITION_KIND, definitionKey } from '../records.ts';
import { putSchema, type SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/**
 * Deletes a revision and returns it. The revision is given in the name (`…@{revision}`) or in the
 * deprecated `revision_id`.
 */
export async function deleteSchemaRevision(
  services: SchemaServices,
  request: DeleteSchemaRevisionRequest,
): Promise<Schema> {
  const { schemas } = services;
  const name = parseSchemaName(services.catalog.projects, request.name);
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- older clients still send it
  const revisionId = name.revisionId === '' ? request.revisionId : name.revisionId;
  if (revisionId === '') throw badArgument('name');
  const { info, revision } = schemas.requireRevision({ ...name, revisionId });
  if (info.revisions.length === 1) {
    throw precondition('Cannot delete last revision. Please use DeleteSchema.');
  }
  const { id, record, version } = info;
  const definition = schemas.definition(id, revisionId);
  const revisions = record.revisions.map((each) => (each === revision ? { ...each, deleted: true } : each));
  await services.broker.change([
    putSchema(id, { ...record, revisions }, version),
    { do: 'remove', kind: DEFINITION_KIND, key: definitionKey(id, revisionId) },
  ]);
  return schemaView({ project: name.project, info, revision, definition });
}
