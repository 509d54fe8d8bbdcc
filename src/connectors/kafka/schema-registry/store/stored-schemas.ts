import { inSlices } from '../../../../base/slices.ts';
import type { RegistryEntry, RegistryView } from '../../../../core/registry/types.ts';
import type { CompatibilityLevel } from '../config.ts';
import type { Schema, SchemaSource, SubjectVersion } from '../schema-source.ts';
import { ANY_CONTEXT, contextOf, GLOBAL_CONTEXT, withoutContext } from '../subject-names.ts';
import {
  BY_DIGEST,
  BY_GUID,
  BY_ID,
  GLOBAL,
  isLive,
  numberKey,
  REFERENCE_KIND,
  SCHEMA_KIND,
  SETTINGS_KIND,
  subjectPrefix,
  VERSION_KIND,
  versionKey,
  type Mode,
  type StoredSchema,
  type SubjectSettings,
  type VersionRecord,
} from './records.ts';

/** Reads the built-in registry. It checks no access rules. In a cluster, the caller must know that this node's registry is current. */
export class StoredSchemas implements SchemaSource {
  readonly #registry: RegistryView;

  constructor(registry: RegistryView) {
    this.#registry = registry;
  }

  schema(id: number): StoredSchema | undefined {
    return this.#registry.get<StoredSchema>(SCHEMA_KIND, numberKey(id))?.value;
  }

  schemaOf({ id }: VersionRecord): StoredSchema {
    const schema = this.schema(id);
    if (schema === undefined) throw new Error(`A version has the schema id ${id}, which is not stored`);
    return schema;
  }

  /** Several schemas have one digest if their metadata differs, or if an import has given them different ids. */
  schemasWithDigest(digest: string): readonly StoredSchema[] {
    return valuesOf(this.#registry.scanGroup<StoredSchema>(BY_DIGEST, digest));
  }

  schemasWithGuid(guid: string): readonly StoredSchema[] {
    return valuesOf(this.#registry.scanGroup<StoredSchema>(BY_GUID, guid));
  }

  record(subject: string, version: number): VersionRecord | undefined {
    return this.#registry.get<VersionRecord>(VERSION_KIND, versionKey({ subject, version }))?.value;
  }

  /** In rising order, with the soft-deleted ones. */
  recordsOf(subject: string): readonly VersionRecord[] {
    return valuesOf(this.#registry.scan<VersionRecord>(VERSION_KIND, '', subjectPrefix(subject)));
  }

  /** Visits the versions of the subjects that begin with `prefix` in its context, by subject and version, and lets other work run in between. */
  async eachRecord(prefix: string, visit: (record: VersionRecord) => void): Promise<void> {
    const isAnywhere = prefix.startsWith(ANY_CONTEXT);
    const context = contextOf(prefix);
    const start = withoutContext(prefix);
    const entries = this.#registry.scan<VersionRecord>(VERSION_KIND, '', isAnywhere ? '' : context + start);
    await inSlices(valuesOf(entries), (record) => {
      const { subject } = record;
      if (isAnywhere ? withoutContext(subject).startsWith(start) : contextOf(subject) === context)
        visit(record);
    });
  }

  /** Read them before the next `await`. */
  *versionsWithId(id: number): Iterable<VersionRecord> {
    for (const { value } of this.#registry.scanGroup<VersionRecord>(BY_ID, String(id))) yield value;
  }

  /** The ids of the schemas that refer to a version. Read them before the next `await`. */
  *referrersOf(version: VersionRecord): Iterable<number> {
    for (const { value } of this.#registry.scan<number>(REFERENCE_KIND, '', versionKey(version))) yield value;
  }

  isReferenced(version: VersionRecord): boolean {
    const [first] = this.referrersOf(version);
    return first !== undefined;
  }

  /** What has been set for a subject, or for `GLOBAL`. */
  ownSettings(subject: string): SubjectSettings {
    return this.#registry.get<SubjectSettings>(SETTINGS_KIND, subject)?.value ?? {};
  }

  /** What applies to a subject. */
  settings(subject: string): {
    readonly compatibility: CompatibilityLevel;
    readonly normalize: boolean;
    readonly validateNewSchemas: boolean | undefined;
    readonly mode: Mode;
  } {
    const scopes = [subject, contextOf(subject) || GLOBAL, GLOBAL_CONTEXT].map((one) =>
      this.ownSettings(one),
    );
    const {
      compatibility = 'BACKWARD',
      normalize = false,
      validateNewSchemas,
      mode,
    } = scopes.reduce((inner, outer) => ({ ...outer, ...inner }));
    // The registry's mode reaches every context, so that a new context is no way around READONLY.
    const global = this.ownSettings(GLOBAL);
    const override = [global, ...scopes].find((one) => one.mode === 'READONLY_OVERRIDE');
    return {
      compatibility,
      normalize,
      validateNewSchemas,
      mode: override?.mode ?? mode ?? global.mode ?? 'READWRITE',
    };
  }

  async schemaById(id: number): Promise<Schema | undefined> {
    return this.schema(id);
  }

  async schemaByGuid(guid: string): Promise<Schema | undefined> {
    return this.schemasWithGuid(guid)[0];
  }

  async version(subject: string, version: number | 'latest'): Promise<SubjectVersion | undefined> {
    const record =
      version === 'latest' ? this.recordsOf(subject).findLast(isLive) : this.record(subject, version);
    if (record === undefined) return undefined;
    const { type, text, references, id, guid } = this.schemaOf(record);
    return { type, text, references, subject, version: record.version, id, guid };
  }

  async subjects(prefix = ANY_CONTEXT): Promise<readonly string[]> {
    const subjects = new Set<string>();
    await this.eachRecord(prefix, (record) => {
      if (isLive(record)) subjects.add(record.subject);
    });
    return [...subjects];
  }

  async versions(subject: string): Promise<readonly number[] | undefined> {
    const live = this.recordsOf(subject).filter(isLive);
    return live.length === 0 ? undefined : live.map(({ version }) => version);
  }
}

function valuesOf<T>(entries: Iterable<RegistryEntry<T>>): T[] {
  return Array.from(entries, ({ value }) => value);
}
