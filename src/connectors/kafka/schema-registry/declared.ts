import { createHash } from 'node:crypto';
import { extname } from 'node:path';
import type { Log } from '../../../base/log.ts';
import { readTextFile } from '../../../input/files/read-file.ts';
import type { DeclarationStep } from '../../kit/declaration-steps.ts';
import type { SubjectDefinition } from './config.ts';
import { RegistryCode, RegistryError } from './errors.ts';
import type { SchemaType } from './schema-source.ts';
import { findVersion, parseCandidate } from './store/candidate.ts';
import { DECLARED_KIND, isLive, subjectPrefix } from './store/records.ts';
import { register, type Registration } from './store/register.ts';
import type { SchemaStore } from './store/schema-store.ts';
import { changeSettings } from './store/settings.ts';
import { checkSubject, contextOf } from './subject-names.ts';

const TYPES: Readonly<Record<string, SchemaType>> = { '.avsc': 'AVRO', '.proto': 'PROTOBUF' };
const REMEDY =
  "Make the file compatible, restore its earlier content, or set this subject's `compatibility` to NONE for one start.";

/** The steps that register the schemas of the configuration. */
export function subjectSteps(
  store: SchemaStore,
  definitions: readonly SubjectDefinition[],
  log: Log,
): readonly DeclarationStep[] {
  return definitions.map((definition, index) => {
    const place = `connectors.kafka.subjects[${index}] (${definition.name})`;
    const apply = async (): Promise<void> => {
      const warning = await declareSubject(store, definition).catch((error: unknown) => {
        throw isIncompatible(error)
          ? new Error(`${(error as Error).message} ${REMEDY}`, { cause: error })
          : error;
      });
      if (warning !== undefined) log.warn(`${place}: ${warning}`);
    };
    return { place, file: definition.file, apply };
  });
}

/** Returns a warning if the file is not the subject's latest version afterwards. */
async function declareSubject(
  store: SchemaStore,
  { name, file, schema = '', type = 'AVRO', compatibility, references = [] }: SubjectDefinition,
): Promise<string | undefined> {
  const subject = checkSubject(name);
  const request: Registration = {
    subject,
    type: file === undefined ? type : (TYPES[extname(file).toLowerCase()] ?? 'JSON'),
    text: file === undefined ? schema : readTextFile('file', file),
    references: references.map(({ version = -1, ...reference }) => ({
      ...reference,
      subject: checkSubject(reference.subject, contextOf(subject)),
      version,
    })),
    isDeclared: true,
  };
  const source = file ?? 'Its schema';
  const key = declarationKey(request);
  try {
    if (compatibility !== undefined)
      await store.transact((transaction) => changeSettings(store, transaction, subject, { compatibility }));
    const { record } = await register(store, request);
    await store.transact((transaction) => {
      if (!store.wasDeclared(key)) transaction.put(DECLARED_KIND, key, true);
    });
    const latest = store.schemas.recordsOf(subject).findLast(isLive)?.version ?? record.version;
    if (latest === record.version) return undefined;
    return `${source} is version ${record.version}, but the latest version is ${latest}. To make the file the latest, delete the later versions.`;
  } catch (error) {
    // What clients have done to the registry since a file was accepted must not stop the start.
    const isKnown = store.wasDeclared(key) || (isIncompatible(error) && (await hasHad(store, request)));
    if (!(error instanceof RegistryError) || !isKnown) throw error;
    return `${source} was registered before, but cannot be registered again, so the subject's versions stay as they are. ${error.message}`;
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
