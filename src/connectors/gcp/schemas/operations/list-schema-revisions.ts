import { create } from '@bufbuild/protobuf';
import { pageOf } from '../../requests/paging.ts';
import {
  ListSchemaRevisionsResponseSchema,
  SchemaView,
  type ListSchemaRevisionsRequest,
  type ListSchemaRevisionsResponse,
} from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { parseSchemaName } from '../names.ts';
import type { SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/**
 * Exceeds any revision count. Subtracting a revision's index from it gives a page key that sorts
 * the newest first.
 */
const PLACES = 1_000_000_000;

/** Lists the revisions of a schema, the newest first, without definitions unless the full view is asked for. */
export function listSchemaRevisions(
  { catalog, schemas }: SchemaServices,
  request: ListSchemaRevisionsRequest,
): ListSchemaRevisionsResponse {
  const { project, id } = parseSchemaName(catalog.projects, request.name);
  const info = schemas.require(id);
  const newestFirst = info.record.revisions
    .map((revision, place) => ({ revision, key: String(PLACES - place).padStart(10, '0') }))
    .filter(({ revision }) => revision.deleted !== true)
    .reverse();
  const { items, nextPageToken } = pageOf(newestFirst, ({ key }) => key, request);
  const isFull = request.view === SchemaView.FULL;
  return create(ListSchemaRevisionsResponseSchema, {
    schemas: items.map(({ revision }) =>
      schemaView({
        project,
        info,
        revision,
        definition: isFull ? schemas.definition(id, revision.id) : undefined,
      }),
    ),
    nextPageToken,
  });
}
