import { RegistryCode, RegistryError, subjectNotFound, versionNotFound } from '../errors.ts';
import {
  isLive,
  numberKey,
  REFERENCE_KIND,
  referenceKey,
  SCHEMA_KIND,
  VERSION_KIND,
  versionKey,
  type VersionRecord,
} from './records.ts';
import type { SchemaStore, Transaction } from './schema-store.ts';
import { changeSettings, requireWritable } from './settings.ts';
import type { StoredSchemas } from './stored-schemas.ts';

/** Returns the versions that it has deleted. Throws RegistryError. */
export function deleteSubject(
  store: SchemaStore,
  subject: string,
  permanent: boolean,
): Promise<readonly number[]> {
  return store.transact((transaction) => {
    const all = writableVersions(store.schemas, subject);
    const live = all.filter(isLive);
    if (permanent && live.length > 0)
      throw new RegistryError(
        RegistryCode.SUBJECT_NOT_SOFT_DELETED,
        `Subject '${subject}' was not deleted first before being permanently deleted`,
      );
    if (!permanent && live.length === 0)
      throw new RegistryError(
        RegistryCode.SUBJECT_SOFT_DELETED,
        `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`,
      );
    if (permanent) remove(store, transaction, all, all);
    else hide(store.schemas, transaction, live);
    return (permanent ? all : live).map(({ version }) => version);
  });
}

/** Returns the version that it has deleted. Throws RegistryError. */
export function deleteVersion(
  store: SchemaStore,
  subject: string,
  version: number | 'latest',
  permanent: boolean,
): Promise<number> {
  return store.transact((transaction) => {
    const all = writableVersions(store.schemas, subject);
    const record = all.findLast((one) =>
      version === 'latest' ? permanent || isLive(one) : one.version === version,
    );
    if (record === undefined) throw versionNotFound(version);
    const name = `Subject '${subject}' Version ${record.version}`;
    if (permanent && isLive(record))
      throw new RegistryError(
        RegistryCode.VERSION_NOT_SOFT_DELETED,
        `${name} was not deleted first before being permanently deleted`,
      );
    if (!permanent && !isLive(record))
      throw new RegistryError(
        RegistryCode.VERSION_SOFT_DELETED,
        `${name} was soft deleted. Set permanent=true to delete permanently`,
      );
    if (permanent) remove(store, transaction, [record], all);
    else hide(store.schemas, transaction, [record]);
    return record.version;
  });
}

function writableVersions(schemas: StoredSchemas, subject: string): readonly VersionRecord[] {
  const all = schemas.recordsOf(subject);
  if (all.length === 0) throw subjectNotFound(subject);
  requireWritable(schemas, subject);
  return all;
}

function hide(schemas: StoredSchemas, transaction: Transaction, records: readonly VersionRecord[]): void {
  const leaving = new Set(records);
  requireUnreferenced(schemas, records, (user) => isLive(user) && !leaving.has(user));
  for (const record of records)
    transaction.put(VERSION_KIND, versionKey(record), { ...record, deleted: true });
}

/** A schema goes with its last version, and a subject's settings with the last of `all` its versions. */
function remove(
  store: SchemaStore,
  transaction: Transaction,
  records: readonly VersionRecord[],
  all: readonly VersionRecord[],
): void {
  const { schemas } = store;
  const leaving = new Set(records);
  const stays = (record: VersionRecord): boolean => !leaving.has(record);
  // A soft-deleted schema still resolves by its id, so it needs its references too.
  requireUnreferenced(schemas, records, stays);
  const digests = new Map<number, string>();
  for (const record of records) {
    transaction.remove(VERSION_KIND, versionKey(record));
    if (digests.has(record.id) || hasVersion(schemas, record.id, stays)) continue;
    const { id, digest, references } = schemas.schemaOf(record);
    digests.set(id, digest);
    transaction.remove(SCHEMA_KIND, numberKey(id));
    for (const key of new Set(references.map((reference) => referenceKey(reference, id))))
      transaction.remove(REFERENCE_KIND, key);
  }
  store.rememberDeleted(transaction, digests);
  if (all[0] !== undefined && !all.some(stays))
    changeSettings(store, transaction, all[0].subject, {
      compatibility: undefined,
      normalize: undefined,
      validateNewSchemas: undefined,
      mode: undefined,
    });
}

function requireUnreferenced(
  schemas: StoredSchemas,
  records: readonly VersionRecord[],
  counts: (user: VersionRecord) => boolean,
): void {
  for (const record of records)
    for (const id of schemas.referrersOf(record))
      if (hasVersion(schemas, id, counts))
        throw new RegistryError(
          RegistryCode.REFERENCED,
          `One or more references exist to version ${record.version} of subject '${record.subject}', such as in the schema with the id ${id}. Delete that first.`,
        );
}

function hasVersion(schemas: StoredSchemas, id: number, counts: (record: VersionRecord) => boolean): boolean {
  for (const record of schemas.versionsWithId(id)) if (counts(record)) return true;
  return false;
}
