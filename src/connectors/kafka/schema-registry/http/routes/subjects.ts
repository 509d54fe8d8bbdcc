import { seesSchema, seesSubject } from '../../access.ts';
import { CompatibilityCheck } from '../../compatibility/check.ts';
import { schemaNotFound, subjectNotFound, versionNotFound } from '../../errors.ts';
import { findVersion, parseCandidate } from '../../store/candidate.ts';
import { deleteSubject, deleteVersion } from '../../store/delete.ts';
import { isLive, type VersionRecord } from '../../store/records.ts';
import { register, validateNew } from '../../store/register.ts';
import { ANY_CONTEXT, contextName, contextOf } from '../../subject-names.ts';
import { formattedText, versionJson } from '../answers.ts';
import { schemaBody } from '../bodies.ts';
import { BareText, type Call } from '../call.ts';
import { requireNeeds } from '../../../../kit/access/declarations.ts';
import { REGISTER, type Routes } from '../rights.ts';

export const SUBJECT_ROUTES: Routes = {
  'GET contexts': listContexts,
  'GET subjects': listSubjects,
  'POST subjects/*': lookUp,
  'DELETE subjects/*': async (call) => {
    const subject = call.subject();
    const versions = await deleteSubject(call.store, subject, call.flag('permanent'));
    call.client.noteChange('delete-subject', subject);
    return versions;
  },
  'GET subjects/*/metadata': latestWithMetadata,
  'GET subjects/*/versions': (call) => {
    const deletedOnly = call.flag('deletedOnly');
    const versions = shownVersions(call, call.subject(), deletedOnly).filter(
      (one) => !deletedOnly || !isLive(one),
    );
    return call.page(versions.map(({ version }) => version));
  },
  'POST subjects/*/versions': registerSchema,
  'GET subjects/*/versions/*': (call) => answerWith(call, askedVersion(call)),
  'DELETE subjects/*/versions/*': async (call) => {
    const subject = call.subject();
    const version = await deleteVersion(call.store, subject, call.version(), call.flag('permanent'));
    call.client.noteChange('delete-subject-version', `${subject} ${version}`);
    return version;
  },
  'GET subjects/*/versions/*/schema': async (call) =>
    new BareText(await formattedText(call, call.schemas.schemaOf(askedVersion(call)))),
  'GET subjects/*/versions/*/referencedby': referencedBy,
  'POST compatibility/subjects/*/versions': checkCompatibility,
  'POST compatibility/subjects/*/versions/*': checkCompatibility,
};

function answerWith(call: Call, record: VersionRecord): Promise<object> {
  return versionJson(call, record, call.schemas.schemaOf(record));
}

/** The live versions, and with `deleted=true` the others too. Throws if there are none. */
function shownVersions(call: Call, subject: string, withDeleted = false): readonly VersionRecord[] {
  const all = call.schemas.recordsOf(subject);
  const shown = withDeleted || call.flag('deleted') ? all : all.filter(isLive);
  if (shown.length === 0) throw subjectNotFound(subject);
  return shown;
}

function askedVersion(call: Call): VersionRecord {
  const subject = call.subject();
  const version = call.version();
  const record =
    version === 'latest' ? shownVersions(call, subject).at(-1) : call.schemas.record(subject, version);
  if (record !== undefined && (isLive(record) || record.retained === true || call.flag('deleted')))
    return record;
  shownVersions(call, subject);
  throw versionNotFound(version);
}

/** A context exists as long as it has a subject. */
async function listContexts(call: Call): Promise<readonly string[]> {
  const contexts = new Set(['']);
  await call.schemas.eachRecord(ANY_CONTEXT, ({ subject }) => {
    if (seesSubject(call.client, subject)) contexts.add(contextOf(subject));
  });
  const prefix = call.query.get('contextPrefix') ?? '';
  return call.page([...contexts].map(contextName).filter((name) => name.startsWith(prefix)));
}

async function listSubjects(call: Call): Promise<readonly string[]> {
  const hasLiveVersion = new Map<string, boolean>();
  await call.schemas.eachRecord(call.subjectPrefix(ANY_CONTEXT), (record) => {
    const { subject } = record;
    if (seesSubject(call.client, subject))
      hasLiveVersion.set(subject, isLive(record) || hasLiveVersion.get(subject) === true);
  });
  const deletedOnly = call.flag('deletedOnly');
  const withDeleted = call.flag('deleted');
  return call.page(
    [...hasLiveVersion]
      .filter(([, live]) => (deletedOnly ? !live : live || withDeleted))
      .map(([subject]) => subject),
  );
}

async function registerSchema(call: Call): Promise<object> {
  const request = schemaBody(call, call.subject());
  requireNeeds(call.client, REGISTER.each.id, request.id);
  const { record, schema, isNew } = await register(call.store, request);
  if (isNew) call.client.noteChange('register-schema', `${record.subject} ${record.version}`);
  return versionJson(call, record, schema);
}

async function lookUp(call: Call): Promise<object> {
  const subject = call.subject();
  const request = schemaBody(call, subject);
  shownVersions(call, subject);
  const candidate = await parseCandidate(call.schemas, subject, request);
  const record = await findVersion(call.schemas, shownVersions(call, subject), candidate);
  if (record === undefined) throw schemaNotFound();
  return answerWith(call, record);
}

function latestWithMetadata(call: Call): Promise<object> {
  const values = call.query.getAll('value');
  const wanted = call.query.getAll('key');
  const record = shownVersions(call, call.subject()).findLast((one) => {
    const { metadata } = call.schemas.schemaOf(one);
    return wanted.every((key, index) => metadata?.properties?.[key] === (values[index] ?? ''));
  });
  if (record === undefined) throw schemaNotFound();
  return answerWith(call, record);
}

function referencedBy(call: Call): readonly number[] {
  const { schemas, client } = call;
  const isShown = (id: number): boolean => {
    const [live] = [...schemas.versionsWithId(id)].filter(isLive);
    return live !== undefined && seesSchema(client, schemas, schemas.schemaOf(live));
  };
  return call.page([...schemas.referrersOf(askedVersion(call))].filter(isShown));
}

/** Without a version, it makes the check that a registration would. */
async function checkCompatibility(call: Call): Promise<object> {
  const { schemas } = call;
  const subject = call.subject();
  const version = call.segments.length > 1 ? call.version() : undefined;
  const candidate = await parseCandidate(schemas, subject, schemaBody(call, subject));
  validateNew(call.store, subject, candidate.parsed);
  const live = schemas.recordsOf(subject).filter(isLive);
  let versions = version === 'latest' ? live.slice(-1) : live;
  if (typeof version === 'number') {
    versions = live.filter((one) => one.version === version);
    if (versions.length === 0) throw live.length === 0 ? subjectNotFound(subject) : versionNotFound(version);
  }
  const messages = await new CompatibilityCheck(schemas, candidate).problems(
    schemas.settings(subject).compatibility,
    versions,
  );
  return { is_compatible: messages.length === 0, messages: call.flag('verbose') ? messages : undefined };
}
