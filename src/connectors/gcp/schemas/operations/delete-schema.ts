import { create } from '@bufbuild/protobuf';
import { EmptySchema, type Empty } from '@bufbuild/protobuf/wkt';
import type { Change } from '../../../../core/registry/types.ts';
import { TOPIC_KIND, topicRecord, type TopicInfo } from '../../registry/records.ts';
import type { DeleteSchemaRequest } from '../../wire/gen/google/pubsub/v1/schema_pb.ts';
import { DELETED_SCHEMA, parseSchemaName } from '../names.ts';
import { DEFINITION_KIND, definitionKey, SCHEMA_KIND, type SchemaInfo } from '../records.ts';
import type { SchemaServices } from '../revisions.ts';
import { topicsWithSchema } from '../topics-with-schema.ts';

/**
 * Deletes a schema and its revisions. Topics that use it then show `_deleted-schema_` and refuse
 * publishes.
 */
export async function deleteSchema(services: SchemaServices, request: DeleteSchemaRequest): Promise<Empty> {
  const { broker, schemas } = services;
  const { id } = parseSchemaName(services.catalog.projects, request.name);
  const info = schemas.require(id);
  await broker.change([...removals(info), ...topicsWithSchema(services, id).map(withoutSchema)]);
  return create(EmptySchema);
}

function removals({ id, version, revisions }: SchemaInfo): readonly Change[] {
  return [
    { do: 'remove', kind: SCHEMA_KIND, key: id, expected: version },
    ...revisions.map((revision): Change => ({
      do: 'remove',
      kind: DEFINITION_KIND,
      key: definitionKey(id, revision.id),
    })),
  ];
}

function withoutSchema({ id, version, resource, record }: TopicInfo): Change {
  const { schemaSettings } = resource;
  const value = topicRecord(
    {
      ...resource,
      ...(schemaSettings === undefined
        ? {}
        : { schemaSettings: { ...schemaSettings, schema: DELETED_SCHEMA } }),
    },
    record.createdAt,
  );
  return { do: 'put', kind: TOPIC_KIND, key: id, value, expected: version };
}
