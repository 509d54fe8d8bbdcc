import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { cut } from '../../../kit/refusals/excerpt.ts';
import { SchemaError } from '../../../kit/schemas/schema-error.ts';
import { RegistryCode, RegistryError } from '../errors.ts';
import { withSortedKeys } from '../formats/json-text.ts';
import { FORMAT_LIMITS } from '../formats/limits.ts';
import { parseSchema, type ParsedSchema } from '../formats/parse-schema.ts';
import type { Schema, SchemaReference } from '../schema-source.ts';
import { isLive, type SchemaMetadata, type StoredSchema, type VersionRecord } from './records.ts';
import type { StoredSchemas } from './stored-schemas.ts';

const PROBLEM_CHARS_MAX = 1_000;
/** The latest versions of a subject that are parsed to find a schema that is written differently. */
const VERSIONS_SEARCHED_MAX = 1_000;

/** A schema in a request. The version of a reference may be -1, for the latest. */
export interface SubmittedSchema extends Schema {
  readonly metadata?: SchemaMetadata | undefined;
  /** Undefined: as the subject is configured. */
  readonly normalize?: boolean | undefined;
}

/** A submitted schema that has been parsed, in the form in which it would be stored. */
export interface Candidate extends Pick<
  StoredSchema,
  'type' | 'text' | 'references' | 'metadata' | 'digest'
> {
  readonly parsed: ParsedSchema;
  /** The id that each reference had when the schema was parsed. */
  readonly referenceIds: readonly number[];
}

/** Throws RegistryError if the schema is invalid. */
export async function parseCandidate(
  schemas: StoredSchemas,
  subject: string,
  submitted: SubmittedSchema,
): Promise<Candidate> {
  const { type, text, metadata } = submitted;
  const normalize = submitted.normalize ?? schemas.settings(subject).normalize;
  if (Buffer.byteLength(text) > FORMAT_LIMITS.schemaBytesMax) throw tooLarge();
  try {
    const given = normalize
      ? submitted.references.toSorted((a, b) => (a.name < b.name ? -1 : 1))
      : submitted.references;
    const targets = given.map((reference) => ({ name: reference.name, ...targetOf(schemas, reference) }));
    const references = targets.map(({ name, subject: target, version }) => ({
      name,
      subject: target,
      version,
    }));
    const parsed = await parseSchema({ type, text, references }, schemas);
    const printed = parsed.print(normalize);
    const identity = [
      type,
      parsed.type === 'PROTOBUF' ? parsed.identity() : printed,
      targets.map((one) => JSON.stringify([one.name, one.subject, one.version, one.id])).sort(),
    ];
    const digest = sha256(JSON.stringify(identity));
    return {
      type,
      text: printed,
      references,
      metadata,
      digest,
      parsed,
      referenceIds: targets.map(({ id }) => id),
    };
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    throw invalidSchema(type, error.message);
  }
}

export function invalidSchema(type: Schema['type'], problem: string): RegistryError {
  return new RegistryError(
    RegistryCode.INVALID_SCHEMA,
    `Invalid schema of type ${type}: ${cut(problem, PROBLEM_CHARS_MAX)}.`,
  );
}

export function tooLarge(): RegistryError {
  return new RegistryError(
    RegistryCode.TOO_LARGE,
    `The schema is too large: the limit is ${FORMAT_LIMITS.schemaBytesMax} bytes, with its metadata and as a JSON string. Split it with references.`,
  );
}

function targetOf(schemas: StoredSchemas, { name, subject, version }: SchemaReference): VersionRecord {
  const record =
    version === -1 ? schemas.recordsOf(subject).findLast(isLive) : schemas.record(subject, version);
  if (record !== undefined) return record;
  throw new SchemaError(
    `reference '${name}' names version ${version} of subject '${subject}', which does not exist`,
  );
}

/** False if a referenced version has been deleted or replaced since the candidate was parsed. */
export function hasSameReferences(schemas: StoredSchemas, { references, referenceIds }: Candidate): boolean {
  return references.every(
    ({ subject, version }, index) => schemas.record(subject, version)?.id === referenceIds[index],
  );
}

export function isSameSchema(stored: StoredSchema, { digest, metadata }: Candidate): boolean {
  return stored.digest === digest && isDeepStrictEqual(stored.metadata, metadata);
}

/** The latest of the versions that has this schema. Serializers send no metadata, so a candidate without it matches any. */
export async function findVersion(
  schemas: StoredSchemas,
  versions: readonly VersionRecord[],
  candidate: Candidate,
): Promise<VersionRecord | undefined> {
  const matches = schemas
    .schemasWithDigest(candidate.digest)
    .filter((one) => candidate.metadata === undefined || isSameSchema(one, candidate));
  const ids = new Set(matches.map(({ id }) => id));
  return versions.findLast(({ id }) => ids.has(id)) ?? findEquivalent(schemas, versions, candidate);
}

/** The hash of each stored schema's `identity()`, so that a search parses it only once. */
const identities = new WeakMap<StoredSchema, string>();

/**
 * Finds a version with another digest but the same meaning: an Avro schema whose references the candidate writes out, or whose
 * properties are in another order, or a Protobuf file whose options an earlier release read differently.
 */
async function findEquivalent(
  schemas: StoredSchemas,
  versions: readonly VersionRecord[],
  { parsed, references, metadata }: Candidate,
): Promise<VersionRecord | undefined> {
  if (parsed.type === 'JSON' || versions.length === 0) return undefined;
  const wanted = sha256(parsed.identity());
  const wantedReferences = printReferences(references);
  const isWrittenOut = parsed.type === 'AVRO' && references.length === 0;
  for (const record of versions.slice(-VERSIONS_SEARCHED_MAX).reverse()) {
    const stored = schemas.schema(record.id);
    if (stored?.type !== parsed.type) continue;
    if (!identities.has(stored)) identities.set(stored, await hashIdentity(schemas, stored));
    if (
      identities.get(stored) === wanted &&
      (isWrittenOut || printReferences(stored.references) === wantedReferences) &&
      (metadata === undefined || isDeepStrictEqual(stored.metadata, metadata)) &&
      schemas.schema(record.id) !== undefined
    )
      return record;
  }
  return undefined;
}

/** Empty if the schema cannot be parsed, as when it is deleted meanwhile together with its references. */
async function hashIdentity(schemas: StoredSchemas, stored: StoredSchema): Promise<string> {
  try {
    const parsed = await parseSchema(stored, schemas);
    return parsed.type === 'JSON' ? '' : sha256(parsed.identity());
  } catch (error) {
    if (error instanceof SchemaError) return '';
    throw error;
  }
}

function printReferences(references: readonly SchemaReference[]): string {
  return references
    .map(({ name, subject, version }) => JSON.stringify([name, subject, version]))
    .sort()
    .join();
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('base64url');
}

/** The MD5 of the schema's parts as a UUID, so that a schema has the same GUID in every installation. */
export function guidOf(schemas: StoredSchemas, candidate: Candidate): string {
  const { text, references, metadata, digest } = candidate;
  const hash = createHash('md5').update(text);
  for (const { name, subject, version } of references) hash.update(`${name}\t${subject}\t${version}`);
  if (metadata !== undefined) hash.update(JSON.stringify(withSortedKeys(metadata)));
  for (; ; hash.update(digest)) {
    const guid = hash
      .copy()
      .digest('hex')
      .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
    // One text can be valid as two types.
    if (schemas.schemasWithGuid(guid).every((other) => isSameSchema(other, candidate))) return guid;
  }
}
