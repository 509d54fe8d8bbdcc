import { parseSchema } from '../formats/parse-schema.ts';
import type { StoredSchema, VersionRecord } from '../store/records.ts';
import { absoluteSubject, contextOf } from '../subject-names.ts';
import type { Call } from './call.ts';

/** The schema's text in the `format` that the request asks for. A format that the type does not have is ignored. */
export async function formattedText({ query, schemas }: Call, schema: StoredSchema): Promise<string> {
  const format = query.get('format')?.toLowerCase();
  if (
    !(schema.type === 'PROTOBUF' && format === 'serialized') &&
    !(schema.type === 'AVRO' && format === 'resolved')
  )
    return schema.text;
  const parsed = await parseSchema(schema, schemas);
  if (parsed.type === 'PROTOBUF') return parsed.serialize();
  return parsed.type === 'AVRO' ? parsed.printResolved() : schema.text;
}

export async function schemaJson(
  call: Call,
  schema: StoredSchema,
  subject = call.query.get('subject') ?? '',
): Promise<object> {
  const { guid, type, metadata } = schema;
  // A client in another context would look for a reference without a prefix there.
  const references =
    contextOf(subject, call.context) === ''
      ? schema.references
      : schema.references.map((one) => ({ ...one, subject: absoluteSubject(one.subject) }));
  return {
    guid,
    schemaType: type,
    references: references.length === 0 ? undefined : references,
    metadata,
    schema: await formattedText(call, schema),
  };
}

export async function versionJson(
  call: Call,
  { subject, version, id, deleted }: VersionRecord,
  schema: StoredSchema,
): Promise<object> {
  return { subject, version, id, ...(await schemaJson(call, schema, subject)), deleted };
}
