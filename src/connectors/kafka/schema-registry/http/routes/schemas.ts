import { Slice } from '../../../../../base/slices.ts';
import { channelOfSubject, seesSchema, seesSubject } from '../../access.ts';
import { notPermitted, RegistryCode, RegistryError, schemaNotFound } from '../../errors.ts';
import { SCHEMA_TYPES } from '../../config.ts';
import { isLive, type StoredSchema, type VersionRecord } from '../../store/records.ts';
import { contextName, contextOf } from '../../subject-names.ts';
import { formattedText, schemaJson, versionJson } from '../answers.ts';
import { BareText, type Call } from '../call.ts';
import type { Routes } from '../rights.ts';

/** The size of one list of schemas. */
const LIST_CHARS_MAX = 16 * 2 ** 20;

export const SCHEMA_ROUTES: Routes = {
  'GET schemas': listSchemas,
  'GET schemas/types': () => SCHEMA_TYPES,
  'GET schemas/ids/*': (call) => schemaJson(call, schemaById(call)),
  'GET schemas/ids/*/schema': async (call) => new BareText(await formattedText(call, schemaById(call))),
  'GET schemas/ids/*/subjects': (call) =>
    call.page([...new Set(versionsById(call).map(({ subject }) => subject))]),
  'GET schemas/ids/*/versions': (call) =>
    call.page(versionsById(call).map(({ subject, version }) => ({ subject, version }))),
  'GET schemas/guids/*': (call) => schemaJson(call, schemasByGuid(call)[0]),
  'GET schemas/guids/*/ids': (call) =>
    schemasByGuid(call).flatMap(({ id }) => {
      const contexts = new Set(seenVersions(call, id).map(({ subject }) => contextName(contextOf(subject))));
      return (contexts.size === 0 ? ['.'] : [...contexts].sort()).map((context) => ({ context, id }));
    }),
};

/** Those of the schemas that the client may read. Throws if there are none. The refusal does not name their subjects. */
function readable(
  { client, schemas, segments: [name = ''] }: Call,
  found: readonly StoredSchema[],
): readonly [StoredSchema, ...StoredSchema[]] {
  const [first, ...others] = found.filter((schema) => seesSchema(client, schemas, schema));
  if (first !== undefined) return [first, ...others];
  if (found[0] !== undefined)
    client.noteRefusal({ kind: 'log', access: 'read', channel: channelOfSubject(found[0].firstSubject) });
  throw found.length === 0 ? schemaNotFound(name) : forbiddenSchema(name);
}

function forbiddenSchema(name: string): RegistryError {
  return new RegistryError(
    RegistryCode.FORBIDDEN,
    `Access denied: schema ${name} is in no subject that this client has a right to.`,
  );
}

/** An id means the same schema in every context. */
function schemaById(call: Call): StoredSchema {
  const [id = ''] = call.segments;
  const schema = /^\d{1,10}$/.test(id) ? call.schemas.schema(Number(id)) : undefined;
  return readable(call, schema === undefined ? [] : [schema])[0];
}

function schemasByGuid(call: Call): readonly [StoredSchema, ...StoredSchema[]] {
  return readable(call, call.schemas.schemasWithGuid(call.segments[0]?.toLowerCase() ?? ''));
}

function seenVersions({ schemas, client }: Call, id: number): readonly VersionRecord[] {
  return [...schemas.versionsWithId(id)].filter(({ subject }) => seesSubject(client, subject));
}

/** The parameter `subject` only selects a context. If the default context lacks the id, the others are searched. */
function versionsById(call: Call): readonly VersionRecord[] {
  const withDeleted = call.flag('deleted');
  const context = contextOf(call.query.get('subject') ?? '', call.context);
  const all = seenVersions(call, schemaById(call).id).filter((one) => withDeleted || isLive(one));
  const own = all.filter(({ subject }) => contextOf(subject) === context);
  return context === '' && own.length === 0 ? all : own;
}

async function listSchemas(call: Call): Promise<BareText> {
  const { schemas, client } = call;
  const withDeleted = call.flag('deleted');
  const latestOnly = call.flag('latestOnly');
  const records: VersionRecord[] = [];
  await schemas.eachRecord(call.subjectPrefix(), (record) => {
    if (!(withDeleted || isLive(record)) || !seesSubject(client, record.subject)) return;
    if (latestOnly && records.at(-1)?.subject === record.subject) records.pop();
    records.push(record);
  });
  const slice = new Slice();
  const items: string[] = [];
  let chars = 0;
  for (const record of call.page(records)) {
    if (slice.isSpent()) await slice.next();
    const schema = schemas.schema(record.id);
    if (schema === undefined) continue;
    const item = JSON.stringify(await versionJson(call, record, schema));
    chars += item.length;
    if (chars > LIST_CHARS_MAX)
      throw notPermitted(
        `The list is larger than ${LIST_CHARS_MAX} bytes. Ask for ${items.length} schemas or fewer, with limit and offset.`,
      );
    items.push(item);
  }
  return new BareText(`[${items.join()}]`);
}
