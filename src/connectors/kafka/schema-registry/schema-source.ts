/** The read interface of a schema registry. The built-in registry and the client of an external one both implement it. */
import type { SCHEMA_TYPES } from './config.ts';

export type SchemaType = (typeof SCHEMA_TYPES)[number];

/** A version of another subject that a schema uses. `name` is an Avro full name, a Protobuf import path or a JSON `$ref`. */
export interface SchemaReference {
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

export interface Schema {
  readonly type: SchemaType;
  /** JSON for Avro and JSON Schema, and the text of a `.proto` file for Protobuf. */
  readonly text: string;
  readonly references: readonly SchemaReference[];
}

export interface SubjectVersion extends Schema {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  /** Registries older than Confluent's 8.0 have no GUIDs. */
  readonly guid?: string;
}

/** Each method resolves to undefined for something that does not exist, and rejects if the registry cannot answer. */
export interface SchemaSource {
  /** An id always means the same schema, so callers may cache the answer. */
  schemaById(id: number): Promise<Schema | undefined>;
  /** `guid` is a UUID in lower case, with hyphens. */
  schemaByGuid(guid: string): Promise<Schema | undefined>;
  /** A number also finds a soft-deleted version, because a schema that is still in use may refer to it. */
  version(subject: string, version: number | 'latest'): Promise<SubjectVersion | undefined>;
  /** The subjects that have a live version, sorted by name. */
  subjects(): Promise<readonly string[]>;
  /** The live versions of a subject, in rising order. */
  versions(subject: string): Promise<readonly number[] | undefined>;
}
