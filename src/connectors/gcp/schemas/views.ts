import { create } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { resourceName } from '../names/resource-names.ts';
import { Schema_Type, SchemaSchema, type Schema } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import type { DefinitionRecord, RevisionRecord, SchemaInfo } from './records.ts';

/** A revision as the API shows it, under the project that was asked for; without a definition it is the basic view. */
export function schemaView(parts: {
  readonly project: string;
  readonly info: Pick<SchemaInfo, 'id' | 'record'>;
  readonly revision: RevisionRecord;
  readonly definition?: DefinitionRecord | undefined;
}): Schema {
  const { project, info, revision, definition } = parts;
  const compiled = definition?.compiled;
  return create(SchemaSchema, {
    name: resourceName(project, 'schemas', info.id),
    type: Schema_Type[info.record.type],
    definition: definition?.definition ?? '',
    ...(compiled !== undefined && {
      configuration: {
        case: 'compiledProtoSchema',
        value: { ...compiled, compiledBytes: Buffer.from(compiled.compiledBytes, 'base64') },
      },
    }),
    revisionId: revision.id,
    revisionCreateTime: timestampFromMs(revision.createdAt),
  });
}
