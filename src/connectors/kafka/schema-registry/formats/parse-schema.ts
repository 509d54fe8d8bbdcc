import { Slice } from '../../../../base/slices.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';
import type { Schema, SchemaSource } from '../schema-source.ts';
import { parseAvro, type ParsedAvro } from './avro/parse.ts';
import { parseJsonSchema, type ParsedJsonSchema } from './json-schema/parse.ts';
import { FORMAT_LIMITS } from './limits.ts';
import { parseProtobuf, type ParsedProtobuf } from './protobuf/parse.ts';
import { resolveReferences } from './references.ts';

export type ParsedSchema = ParsedAvro | ParsedProtobuf | ParsedJsonSchema;

/** All parsing shares one slice, so many requests at once do not get more of the event loop than one. */
const slice = new Slice();

/**
 * Parses a schema with the references that `source` has. Nothing else is ever fetched. Rejects with `SchemaError` if the schema is
 * invalid or exceeds `FORMAT_LIMITS`, and with the source's own error if that fails.
 */
export async function parseSchema(
  schema: Schema,
  source: Pick<SchemaSource, 'version'>,
): Promise<ParsedSchema> {
  const { type, text } = schema;
  if (text.trim() === '') throw new SchemaError('it is empty');
  if (Buffer.byteLength(text) > FORMAT_LIMITS.schemaBytesMax)
    throw new SchemaError(`it is larger than ${FORMAT_LIMITS.schemaBytesMax} bytes`);
  const dependencies = await resolveReferences(schema, source);
  while (slice.isSpent()) await slice.next();
  try {
    if (type === 'PROTOBUF') return await slice.run(parseProtobuf(text, dependencies));
    return type === 'AVRO' ? parseAvro(text, dependencies) : parseJsonSchema(text, dependencies);
  } catch (error) {
    throw error instanceof SchemaError ? error : new SchemaError(problemOf(error));
  }
}
