import { REGISTRY_VALUE_BYTES_MAX } from '../../../../core/registry/change-steps.ts';
import { CompatibilityCheck } from '../compatibility/check.ts';
import { notPermitted, RegistryCode, RegistryError } from '../errors.ts';
import {
  findVersion,
  guidOf,
  hasSameReferences,
  isSameSchema,
  parseCandidate,
  tooLarge,
  type Candidate,
  type SubmittedSchema,
  invalidSchema,
} from './candidate.ts';
import {
  isLive,
  NUMBER_MAX,
  numberKey,
  REFERENCE_KIND,
  referenceKey,
  SCHEMA_KIND,
  VERSION_KIND,
  versionKey,
  type StoredSchema,
  type VersionRecord,
} from './records.ts';
import type { SchemaStore, Transaction } from './schema-store.ts';
import { requireWritable } from './settings.ts';
import { defaultProblem, nameProblem, namespaceProblem } from '../formats/avro/validate.ts';
import type { ParsedSchema } from '../formats/parse-schema.ts';
import { REGISTRY_POINTS } from '../strict-points.ts';

/** With the soft-deleted ones. A request's work grows with the versions of its subject. */
const SUBJECT_VERSIONS_MAX = 10_000;

export interface Registration extends SubmittedSchema {
  readonly subject: string;
  /** These three are for an import. */
  readonly id?: number | undefined;
  readonly version?: number | undefined;
  readonly guid?: string | undefined;
  /** It comes from the configuration, which no mode stops. */
  readonly isDeclared?: boolean;
}

export interface Registered {
  readonly record: VersionRecord;
  readonly schema: StoredSchema;
  readonly isNew: boolean;
}

/** Adds a schema to a subject, unless the subject has it already. Throws RegistryError. */
export async function register(store: SchemaStore, request: Registration): Promise<Registered> {
  const { schemas } = store;
  const prepare = async (): Promise<CompatibilityCheck> =>
    new CompatibilityCheck(schemas, await parseCandidate(schemas, request.subject, request));
  let check = await prepare();
  return store.transact(async (transaction) => {
    if (!hasSameReferences(schemas, check.candidate)) check = await prepare();
    return new Registrar(store, transaction, request, check).run();
  });
}

/** One attempt at a registration. */
class Registrar {
  readonly #store: SchemaStore;
  readonly #transaction: Transaction;
  readonly #request: Registration;
  readonly #check: CompatibilityCheck;
  readonly #candidate: Candidate;
  readonly #versions: readonly VersionRecord[];

  constructor(
    store: SchemaStore,
    transaction: Transaction,
    request: Registration,
    check: CompatibilityCheck,
  ) {
    this.#store = store;
    this.#transaction = transaction;
    this.#request = request;
    this.#check = check;
    this.#candidate = check.candidate;
    this.#versions = store.schemas.recordsOf(request.subject);
  }

  async run(): Promise<Registered> {
    const { schemas } = this.#store;
    const { subject, id, version, isDeclared = false } = this.#request;
    const live = this.#versions.filter(isLive);
    const asked = live.filter((one) => (id ?? one.id) === one.id && (version ?? one.version) === one.version);
    const existing = await findVersion(schemas, asked, this.#candidate);
    if (existing !== undefined) return { record: existing, schema: schemas.schemaOf(existing), isNew: false };
    if (!isDeclared) requireWritable(schemas, subject);
    this.#requireLiveReferences();
    const { mode, compatibility } = schemas.settings(subject);
    if (mode === 'IMPORT' && !isDeclared) return this.#import();
    if (id !== undefined)
      throw notPermitted(`Subject '${subject}' is not in import mode, so a schema cannot choose its id.`);
    validateNew(this.#store, subject, this.#candidate.parsed);
    const problems = await this.#check.problems(compatibility, live);
    if (problems.length > 0)
      throw new RegistryError(
        RegistryCode.INCOMPATIBLE,
        `Schema being registered is incompatible with an earlier schema for subject "${subject}", details: ${problems.join(' ')}`,
      );
    const schema =
      schemas.schemasWithDigest(this.#candidate.digest).find((one) => isSameSchema(one, this.#candidate)) ??
      this.#addSchema(this.#transaction.nextId);
    const next = this.#nextVersion(schema);
    if (version !== undefined && version !== next)
      throw notPermitted(
        `Subject '${subject}' is not in import mode, so its next version is ${next} and not ${version}.`,
      );
    return this.#addVersion(schema, next);
  }

  #requireLiveReferences(): void {
    for (const { name, subject, version } of this.#candidate.references) {
      const target = this.#store.schemas.record(subject, version);
      if (target !== undefined && !isLive(target) && target.retained !== true)
        throw new RegistryError(
          RegistryCode.INVALID_SCHEMA,
          `Invalid schema: reference '${name}' names version ${version} of subject '${subject}', which is deleted.`,
        );
    }
  }

  #import(): Registered {
    const { subject, id, version } = this.#request;
    if (id === undefined)
      throw notPermitted(`Subject '${subject}' is in import mode, so a schema needs an "id".`);
    const stored = this.#store.schemas.schema(id);
    const { digest } = this.#candidate;
    if (
      stored === undefined
        ? (this.#store.deletedDigest(id) ?? digest) !== digest
        : !isSameSchema(stored, this.#candidate)
    )
      throw notPermitted(
        `Overwrite new schema with id ${id} is not permitted: the id belongs to another schema.`,
      );
    const taken = this.#versions.find((one) => one.version === version);
    if (taken !== undefined && taken.id !== id)
      throw new RegistryError(
        RegistryCode.ID_MISMATCH,
        `Version ${taken.version} of subject '${subject}' has the id ${taken.id} and not ${id}.`,
      );
    const schema = stored ?? this.#addSchema(id);
    return this.#addVersion(schema, version ?? this.#nextVersion(schema));
  }

  /** After a test's reset, a schema gets its old number back, because serializers remember it in their references. */
  #nextVersion({ id }: StoredSchema): number {
    const highestLive = this.#versions.findLast(isLive)?.version ?? 0;
    const retained = this.#versions.find(
      (one) => one.retained === true && one.id === id && one.version > highestLive,
    );
    return retained?.version ?? (this.#versions.at(-1)?.version ?? 0) + 1;
  }

  #addSchema(id: number): StoredSchema {
    const { schemas } = this.#store;
    const { type, text, references, metadata, digest } = this.#candidate;
    if (id > NUMBER_MAX) throw notPermitted(`The registry has used its highest id, ${NUMBER_MAX}.`);
    this.#store.requireRoom(SCHEMA_KIND);
    const guid = this.#request.guid ?? guidOf(schemas, this.#candidate);
    if (!schemas.schemasWithGuid(guid).every((other) => isSameSchema(other, this.#candidate)))
      throw notPermitted(`The GUID ${guid} belongs to another schema.`);
    const schema = {
      id,
      guid,
      digest,
      type,
      text,
      references,
      metadata,
      firstSubject: this.#request.subject,
    };
    if (JSON.stringify(schema).length > REGISTRY_VALUE_BYTES_MAX) throw tooLarge();
    this.#transaction.put(SCHEMA_KIND, numberKey(id), schema);
    for (const key of new Set(references.map((reference) => referenceKey(reference, id))))
      this.#transaction.put(REFERENCE_KIND, key, id);
    this.#transaction.nextId = Math.max(this.#transaction.nextId, id + 1);
    return schema;
  }

  #addVersion(schema: StoredSchema, version: number): Registered {
    const { subject } = this.#request;
    if (version > NUMBER_MAX || this.#versions.length >= SUBJECT_VERSIONS_MAX)
      throw notPermitted(
        `Subject '${subject}' can have no more than ${SUBJECT_VERSIONS_MAX} versions, numbered up to ${NUMBER_MAX}. Delete some permanently.`,
      );
    this.#store.requireRoom(VERSION_KIND);
    for (const old of this.#versions)
      if (
        !isLive(old) &&
        old.id === schema.id &&
        old.version !== version &&
        !this.#store.schemas.isReferenced(old)
      )
        this.#transaction.remove(VERSION_KIND, versionKey(old));
    const record = { subject, version, id: schema.id };
    this.#transaction.put(VERSION_KIND, versionKey(record), record);
    return { record, schema, isNew: true };
  }
}

/** The checks that Confluent's server leaves out for a schema that is stored, imported or looked up. Throws RegistryError. */
export function validateNew({ schemas, strict }: SchemaStore, subject: string, parsed: ParsedSchema): void {
  if (parsed.type !== 'AVRO' || schemas.settings(subject).validateNewSchemas === false) return;
  const invalidName = nameProblem(parsed.nodes);
  if (invalidName !== undefined) throw invalidSchema('AVRO', invalidName);
  for (const [point, problem] of [
    [REGISTRY_POINTS['kafka-avro-namespace'], namespaceProblem(parsed.nodes)],
    [REGISTRY_POINTS['kafka-avro-default'], defaultProblem(parsed.nodes)],
  ] as const)
    if (problem !== undefined)
      strict.hit(
        point,
        subject,
        `Invalid schema for subject '${subject}': ${problem}.`,
        (text) => new RegistryError(RegistryCode.INVALID_SCHEMA, text),
      );
}
