import type { RegistryEntry } from '../../../core/registry/types.ts';

/** Registry kinds: a schema by its id, a definition by `{id}@{revision id}`. */
export const SCHEMA_KIND = 'gcp.schema';
export const DEFINITION_KIND = 'gcp.schema-definition';

export interface RevisionRecord {
  readonly id: string;
  /** Unix ms. */
  readonly createdAt: number;
  /**
   * The definition of a deleted revision is removed, but its entry stays, because topics may name
   * it as their first or last revision.
   */
  readonly deleted?: boolean;
}

/** A schema as the registry keeps it; its definitions are entries of their own. */
export interface SchemaRecord {
  readonly type: 'AVRO' | 'PROTOCOL_BUFFER';
  /** Oldest first. */
  readonly revisions: readonly RevisionRecord[];
}

/** A `compiled_proto_schema`. */
export interface CompiledRecord {
  readonly rootMessage: string;
  /** A FileDescriptorSet in base64. */
  readonly compiledBytes: string;
}

/** A revision's content: its text, or else a compiled schema. */
export interface DefinitionRecord {
  readonly definition: string;
  readonly compiled?: CompiledRecord;
}

/** A schema and what is read from its record. */
export interface SchemaInfo {
  readonly id: string;
  readonly version: number;
  readonly record: SchemaRecord;
  /** Revisions that have a definition, oldest first; never empty. */
  readonly revisions: readonly RevisionRecord[];
  readonly latest: RevisionRecord;
}

export function schemaInfo(entry: RegistryEntry): SchemaInfo {
  const record = entry.value as SchemaRecord;
  const revisions = record.revisions.filter(({ deleted }) => deleted !== true);
  const latest = revisions.at(-1);
  if (latest === undefined) throw new Error(`Schema '${entry.key}' has no revision`);
  return { id: entry.key, version: entry.version, record, revisions, latest };
}

export function definitionKey(schemaId: string, revisionId: string): string {
  return `${schemaId}@${revisionId}`;
}
