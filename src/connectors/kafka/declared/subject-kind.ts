// Declared subjects of the schema registry. A changed schema becomes a new version, and versions that clients add are no difference.
import { createHash } from 'node:crypto';
import type { Log } from '../../../base/log.ts';
import { isIdentified, type Authority } from '../../../core/access/authority.ts';
import { invalidArgument } from '../../../core/errors.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { declarationsIn, type Declaration, type DeclaredKind } from '../../kit/declared/declared-kinds.ts';
import { canonicalState, fingerprint, isSameState } from '../../kit/declared/states.ts';
import { channelOfSubject } from '../schema-registry/access.ts';
import type { SubjectDefinition } from '../schema-registry/config.ts';
import { RegistryCode, RegistryError } from '../schema-registry/errors.ts';
import { REGISTER } from '../schema-registry/http/rights.ts';
import { findVersion, parseCandidate } from '../schema-registry/store/candidate.ts';
import { deleteSubject } from '../schema-registry/store/delete.ts';
import { DECLARED_KIND, isLive, subjectPrefix } from '../schema-registry/store/records.ts';
import { register, type Registration } from '../schema-registry/store/register.ts';
import type { SchemaStore } from '../schema-registry/store/schema-store.ts';
import { changeSettings } from '../schema-registry/store/settings.ts';
import { checkSubject, contextOf } from '../schema-registry/subject-names.ts';
import { HOLDS_NOTHING } from './settings-kinds.ts';

const REMEDY =
  "Make the schema compatible, restore its earlier content, or set this subject's `compatibility` to NONE for this change.";

export function wantedSubjects(subjects: readonly SubjectDefinition[]): readonly Declaration[] {
  const declarations = declarationsIn('connectors.kafka.subjects', 'kafka-subject', subjects);
  const unread = declarations.find(({ definition }) => definition.file !== undefined);
  if (unread !== undefined)
    throw invalidArgument(
      `${unread.place}: the broker reads no file for a client. Send its text as \`schema\`, as \`polymq apply\` does`,
    );
  return declarations;
}

export function subjectKind(store: SchemaStore, log: Log): DeclaredKind<SubjectDefinition> {
  const { schemas } = store;
  const requireControl = (client: Authority, subject: string): void =>
    client.require('log', 'manage', channelOfSubject(subject));
  const declare: DeclaredKind<SubjectDefinition>['create'] = async ({ client }, definition) => {
    const warning = await declareSubject(store, client, definition).catch((error: unknown) => {
      throw isIncompatible(error) ? invalidArgument(`${(error as Error).message} ${REMEDY}`) : error;
    });
    if (warning !== undefined) log.warn(`connectors.kafka.subjects (${definition.name}): ${warning}`);
  };
  return {
    kind: 'kafka-subject',
    type: 'schema subject',
    // A schema may refer to the latest version of another subject.
    isOrdered: true,
    idOf: ({ name }) => checkSubject(name),
    present(subject) {
      const live = schemas.recordsOf(subject).filter(isLive);
      const declaredId = store.declared(subject)?.id;
      const record = live.find(({ id }) => id === declaredId) ?? live.at(-1);
      if (record === undefined) return undefined;
      const { type, text, references } = schemas.schemaOf(record);
      return {
        ...HOLDS_NOTHING,
        name: subject,
        state: canonicalState({
          type,
          schema: fingerprint(text),
          references: references.map(({ name, subject: target }) => ({ name, subject: target })),
          compatibility: schemas.ownSettings(subject).compatibility,
        }),
        // Records need their schemas.
        isStore: true,
        isVisibleTo: (client) => client.sees('log', channelOfSubject(subject)),
        requireControl: (client) => requireControl(client, subject),
      };
    },
    create: declare,
    conform: (actor, _id, definition) => declare(actor, definition),
    whyKept(subject) {
      const ids = schemas.recordsOf(subject).flatMap((record) => [...schemas.referrersOf(record)]);
      const user = ids
        .flatMap((id) => [...schemas.versionsWithId(id)])
        .find((one) => isLive(one) && one.subject !== subject);
      return user && 'a schema of another subject refers to it';
    },
    /** The deletion is soft, so the schemas of stored records are still found by their ids. */
    async remove({ client }, subject) {
      requireControl(client, subject);
      await deleteSubject(store, subject, false);
      await store.transact((transaction) => {
        changeSettings(store, transaction, subject, { compatibility: undefined });
        transaction.remove(DECLARED_KIND, subject);
      });
    },
  };
}

/** Returns a warning if the schema is not the subject's latest version afterwards. */
async function declareSubject(
  store: SchemaStore,
  client: Authority,
  { name, schema = '', type = 'AVRO', compatibility, references = [] }: SubjectDefinition,
): Promise<string | undefined> {
  const { schemas } = store;
  const subject = checkSubject(name);
  const request: Registration = {
    subject,
    type,
    text: schema,
    references: references.map(({ version = -1, ...reference }) => ({
      ...reference,
      subject: checkSubject(reference.subject, contextOf(subject)),
      version,
    })),
    isDeclared: !isIdentified(client),
  };
  client.require('log', 'write', channelOfSubject(subject));
  for (const { subject: target, version } of request.references)
    requireNeeds(client, REGISTER.each.reference, {
      schemas,
      subject: target,
      version: version < 0 ? 'latest' : version,
    });
  if (compatibility !== schemas.ownSettings(subject).compatibility) {
    client.require('log', 'manage', channelOfSubject(subject));
    await store.transact((transaction) => changeSettings(store, transaction, subject, { compatibility }));
  }
  const key = declarationKey(request);
  try {
    const { record } = await register(store, request);
    await store.transact((transaction) => {
      if (!store.wasDeclared(key)) transaction.put(DECLARED_KIND, key, true);
      const declared = { id: record.id, key };
      if (!isSameState(store.declared(subject) ?? {}, declared))
        transaction.put(DECLARED_KIND, subject, declared);
    });
    const latest = schemas.recordsOf(subject).findLast(isLive)?.version ?? record.version;
    if (latest === record.version) return undefined;
    return `Its schema is version ${record.version}, but the latest version is ${latest}. To make it the latest, delete the later versions.`;
  } catch (error) {
    if (!(error instanceof RegistryError) || isIdentified(client) || !schemas.recordsOf(subject).some(isLive))
      throw error;
    // The failure of an unchanged declaration stops no start, and stays among the problems.
    if (store.declared(subject)?.key === key) throw error;
    // What clients have done to the registry since a schema was accepted must not stop the start.
    if (!store.wasDeclared(key) && !(isIncompatible(error) && (await hasHad(store, request)))) throw error;
    return `Its schema was registered before, but cannot be registered again, so the subject's versions stay as they are. ${error.message}`;
  }
}

function declarationKey({ subject, type, text, references }: Registration): string {
  const names = references.map((one) => [one.name, one.subject, one.version]);
  const hash = createHash('sha256').update(JSON.stringify([type, text, names]));
  return subjectPrefix(subject) + hash.digest('base64url');
}

/** Whether any version of the subject has the schema, also a deleted one. */
async function hasHad({ schemas }: SchemaStore, request: Registration): Promise<boolean> {
  const candidate = await parseCandidate(schemas, request.subject, request);
  return (await findVersion(schemas, schemas.recordsOf(request.subject), candidate)) !== undefined;
}

function isIncompatible(error: unknown): boolean {
  return error instanceof RegistryError && error.code === RegistryCode.INCOMPATIBLE;
}
