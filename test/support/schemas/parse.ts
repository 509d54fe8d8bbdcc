import { readProblems } from '../../../src/connectors/kafka/schema-registry/compatibility/check.ts';
import {
  parseSchema,
  type ParsedSchema,
} from '../../../src/connectors/kafka/schema-registry/formats/parse-schema.ts';
import type { SchemaType } from '../../../src/connectors/kafka/schema-registry/schema-source.ts';
import { SchemaError } from '../../../src/connectors/kit/schemas/schema-error.ts';

/** Undefined if the registry finds the schema invalid. */
export async function tryParse<Type extends SchemaType>(
  type: Type,
  text: string,
): Promise<Extract<ParsedSchema, { type: Type }> | undefined> {
  try {
    const parsed = await parseSchema({ type, text, references: [] }, { version: async () => undefined });
    return parsed as Extract<ParsedSchema, { type: Type }>;
  } catch (error) {
    if (error instanceof SchemaError) return undefined;
    throw error;
  }
}

export async function verdict(
  type: SchemaType,
  texts: readonly [reader: string, writer: string],
): Promise<'COMPATIBLE' | 'INCOMPATIBLE' | 'INVALID'> {
  const [reader, writer] = await Promise.all(texts.map((text) => tryParse(type, text)));
  if (reader === undefined || writer === undefined) return 'INVALID';
  return readProblems(reader, writer, 'the reader', 'the writer').length === 0
    ? 'COMPATIBLE'
    : 'INCOMPATIBLE';
}

/** The three shortest, which are the easiest to understand. */
export function shortest(failures: readonly string[]): readonly string[] {
  return failures.toSorted((a, b) => a.length - b.length).slice(0, 3);
}
