import { create } from '@bufbuild/protobuf';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { pageOfListing } from '../../requests/paging.ts';
import { parseProject } from '../../names/resource-names.ts';
import {
  ListSchemasResponseSchema,
  SchemaView,
  type ListSchemasRequest,
  type ListSchemasResponse,
} from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import type { SchemaServices } from '../revisions.ts';
import { schemaView } from '../views.ts';

/** Lists the latest revisions of a project's schemas by id, without definitions unless the full view is asked for. */
export function listSchemas(
  { catalog, schemas, client }: SchemaServices,
  request: ListSchemasRequest,
): ListSchemasResponse {
  const project = parseProject(request.parent);
  const { items, nextPageToken } = pageOfListing(
    {
      from: (first: string) => schemas.list(first),
      keyOf: (info) => info.id,
      includes: ({ id }) =>
        catalog.projects.includes(project, 'schemas', id) &&
        client.sees('log', `gcp.schema.${id}` as ChannelName),
    },
    request,
  );
  const isFull = request.view === SchemaView.FULL;
  return create(ListSchemasResponseSchema, {
    schemas: items.map((info) =>
      schemaView({
        project,
        info,
        revision: info.latest,
        definition: isFull ? schemas.definition(info.id, info.latest.id) : undefined,
      }),
    ),
    nextPageToken,
  });
}
