import type { RegistryIndex } from '../../../../core/registry/types.ts';
import type { CompatibilityLevel } from '../config.ts';
import type { Schema } from '../schema-source.ts';

/** `StoredSchema` by id. An entry never changes. */
export const SCHEMA_KIND = 'kafka.schema';
/** `VersionRecord` by `versionKey`. */
export const VERSION_KIND = 'kafka.schema-version';
/** The id of a schema that refers to a version, by `referenceKey`. */
export const REFERENCE_KIND = 'kafka.schema-reference';
/** The digest of a permanently deleted schema, by id, so that an import cannot give the id another meaning. */
export const DELETED_KIND = 'kafka.schema-deleted';
/** Has an entry for each schema that was ever declared, by its subject and a hash of its content. Under the subject alone is its `DeclaredSchema`. */
export const DECLARED_KIND = 'kafka.schema-declared';
/** `SubjectSettings` by subject, by context, or by `GLOBAL`. */
export const SETTINGS_KIND = 'kafka.schema-settings';
/** Has one entry, with the next id. Every change also writes it, with a compare-and-set, which orders the changes of all nodes. */
export const COUNTER_KIND = 'kafka.schema-counter';
export const COUNTER_KEY = 'next-id';

/** The key of the global settings. No subject has this name. */
export const GLOBAL = '*';
/** Ids and versions are 32-bit integers in records and in clients. */
export const NUMBER_MAX = 2 ** 31 - 1;

export const MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const;
export type Mode = (typeof MODES)[number];

export interface SchemaMetadata {
  readonly tags?: Readonly<Record<string, readonly string[]>>;
  readonly properties?: Readonly<Record<string, string>>;
  readonly sensitive?: readonly string[];
}

export interface StoredSchema extends Schema {
  readonly id: number;
  readonly guid: string;
  /** A hash of the type, the text and the references, by which a schema is found again. */
  readonly digest: string;
  readonly metadata?: SchemaMetadata | undefined;
  /** Whoever sees this subject may read the schema, also when a test's reset has removed its versions. */
  readonly firstSubject: string;
}

export interface VersionRecord {
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  readonly deleted?: boolean;
  /** A test's reset has deleted it, but a schema refers to it, so it can still be fetched by its number. */
  readonly retained?: boolean;
}

/** The schema that a file declares now. */
export interface DeclaredSchema {
  readonly id: number;
  /** That of its own entry. */
  readonly key: string;
}

export interface SubjectSettings {
  readonly compatibility?: CompatibilityLevel | undefined;
  readonly normalize?: boolean | undefined;
  readonly validateNewSchemas?: boolean | undefined;
  readonly mode?: Mode | undefined;
}

export const BY_DIGEST: RegistryIndex = {
  kind: SCHEMA_KIND,
  groupOf: ({ value }) => (value as StoredSchema).digest,
};
export const BY_GUID: RegistryIndex = {
  kind: SCHEMA_KIND,
  groupOf: ({ value }) => (value as StoredSchema).guid,
};
export const BY_ID: RegistryIndex = {
  kind: VERSION_KIND,
  groupOf: ({ value }) => String((value as VersionRecord).id),
};

/** Keys sort as text, so numbers in them have a fixed width. */
export function numberKey(number: number): string {
  return String(number).padStart(10, '0');
}

/** The start of the keys of a subject's versions. A subject has no control characters. */
export function subjectPrefix(subject: string): string {
  return `${subject}\t`;
}

type VersionName = Pick<VersionRecord, 'subject' | 'version'>;

export function versionKey({ subject, version }: VersionName): string {
  return subjectPrefix(subject) + numberKey(version);
}

export function referenceKey(target: VersionName, referrerId: number): string {
  return `${versionKey(target)}\t${numberKey(referrerId)}`;
}

export function isLive({ deleted }: VersionRecord): boolean {
  return deleted !== true;
}
