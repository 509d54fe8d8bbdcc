import { notPermitted } from '../errors.ts';
import { GLOBAL_CONTEXT, withoutContext } from '../subject-names.ts';
import { GLOBAL, isLive, SETTINGS_KIND, type Mode, type SubjectSettings } from './records.ts';
import type { SchemaStore, Transaction } from './schema-store.ts';
import type { StoredSchemas } from './stored-schemas.ts';

export function requireWritable(schemas: StoredSchemas, subject: string): void {
  if (!schemas.settings(subject).mode.startsWith('READONLY')) return;
  throw notPermitted(`${subject === GLOBAL ? 'The registry' : `Subject '${subject}'`} is in read-only mode.`);
}

/** Changes the settings of a subject, or of `GLOBAL`. A value of undefined removes that setting. */
export function changeSettings(
  store: SchemaStore,
  transaction: Transaction,
  subject: string,
  changed: SubjectSettings,
): void {
  const before = store.schemas.ownSettings(subject);
  const after = JSON.stringify({ ...before, ...changed });
  if (after === JSON.stringify(before)) return;
  if (subject !== GLOBAL && Object.keys(before).length === 0) store.requireRoom(SETTINGS_KIND);
  if (after === '{}') transaction.remove(SETTINGS_KIND, subject);
  else transaction.put(SETTINGS_KIND, subject, JSON.parse(after));
}

/** Without `force`, an import begins only where no subject has a live version. */
export function setMode(store: SchemaStore, subject: string, mode: Mode, force: boolean): Promise<void> {
  const { schemas } = store;
  return store.transact(async (transaction) => {
    if (
      mode === 'IMPORT' &&
      !force &&
      schemas.settings(subject).mode !== mode &&
      (await hasVersions(schemas, subject))
    )
      throw notPermitted('Cannot import since found existing subjects. Delete them, or add force=true.');
    changeSettings(store, transaction, subject, { mode });
  });
}

async function hasVersions(schemas: StoredSchemas, scope: string): Promise<boolean> {
  if (scope === GLOBAL || scope === GLOBAL_CONTEXT) return (await schemas.subjects()).length > 0;
  return withoutContext(scope) === ''
    ? (await schemas.subjects(scope)).length > 0
    : schemas.recordsOf(scope).some(isLive);
}
