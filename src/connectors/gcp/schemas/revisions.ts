import { create } from '@bufbuild/protobuf';
import { BrokerError } from '../../../core/errors.ts';
import type { Change } from '../../../core/registry/types.ts';
import type { GcpServices } from '../services.ts';
import { SchemaSchema, type Schema } from '../wire/gen/google/pubsub/v1/schema_pb.ts';
import { SCHEMA_LIMITS } from '../../kit/schemas/limits.ts';
import {
  DEFINITION_KIND,
  definitionKey,
  SCHEMA_KIND,
  type DefinitionRecord,
  type RevisionRecord,
  type SchemaInfo,
  type SchemaRecord,
} from './records.ts';
import type { SchemaStore } from './schema-store.ts';

const REVISION_ID_BYTES = 4;

/** What every operation on schemas works with. */
export interface SchemaServices extends GcpServices {
  readonly schemas: SchemaStore;
}

/** A revision made now, with an id that the schema has not used yet. */
export function newRevision(
  { clock, ids }: GcpServices,
  earlier: readonly RevisionRecord[] = [],
): RevisionRecord {
  for (;;) {
    const id = Buffer.from(ids.bytes(REVISION_ID_BYTES)).toString('hex');
    if (earlier.every((revision) => revision.id !== id)) return { id, createdAt: clock.now() };
  }
}

export function putDefinition(schemaId: string, revisionId: string, definition: DefinitionRecord): Change {
  return {
    do: 'put',
    kind: DEFINITION_KIND,
    key: definitionKey(schemaId, revisionId),
    value: definition,
  };
}

export function putSchema(id: string, record: SchemaRecord, expected: number): Change {
  return { do: 'put', kind: SCHEMA_KIND, key: id, value: record, expected };
}

/** Appends a revision and returns it. */
export async function addRevision(
  services: SchemaServices,
  info: SchemaInfo,
  definition: DefinitionRecord,
): Promise<RevisionRecord> {
  const { id, record, revisions, version } = info;
  if (revisions.length >= SCHEMA_LIMITS.revisionsMax) {
    throw new BrokerError('limit', `A schema can have ${SCHEMA_LIMITS.revisionsMax} revisions at most.`);
  }
  const revision = newRevision(services, record.revisions);
  await services.broker.change([
    putSchema(id, { ...record, revisions: [...record.revisions, revision] }, version),
    putDefinition(id, revision.id, definition),
  ]);
  return revision;
}

/** The schema of a request that must have one. */
export function requestSchema(schema: Schema | undefined): Schema {
  return schema ?? create(SchemaSchema);
}
