// The console imports nothing from src/, so it gets the types of the responses as a generated file.
import type { JsonSchema } from '@valibot/to-json-schema';
import { RESPONSE_SCHEMAS } from './schema.ts';

export const CONSOLE_TYPES_FILE = new URL('../../web/src/api/gen/responses.ts', import.meta.url);

/** The text of the file. */
export function consoleTypes(): string {
  const types = Object.entries(RESPONSE_SCHEMAS)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, schema]) => `${commentOf(schema)}export type ${name} = ${typeOf(schema, '')};\n`);
  return `// Generated from src/ops/api/responses by \`npm run generate -- openapi\`. Do not edit.\n\n${types.join('')}`;
}

function commentOf({ description }: JsonSchema): string {
  return description === undefined ? '' : `/** ${description} */ `;
}

function typeOf(schema: JsonSchema, indent: string): string {
  const inner = (part: unknown): string => typeOf(part ?? {}, indent);
  if (schema.$ref !== undefined) return schema.$ref.replace(/.*\//, '');
  if (schema.anyOf !== undefined) return schema.anyOf.map(inner).join(' | ');
  if (schema.enum !== undefined) return schema.enum.map((value) => JSON.stringify(value)).join(' | ');
  if (schema.type === 'array') return `ReadonlyArray<${inner(schema.items)}>`;
  if (schema.type === 'integer') return 'number';
  if (schema.type !== 'object') return String(schema.type ?? 'unknown');
  if (schema.properties === undefined)
    return `Readonly<Record<string, ${inner(schema.additionalProperties)}>>`;
  const fields = Object.entries(schema.properties as Record<string, JsonSchema>).map(([name, field]) => {
    const mark = schema.required?.includes(name) === true ? '' : '?';
    return `${indent}  ${commentOf(field)}readonly ${name}${mark}: ${typeOf(field, `${indent}  `)};\n`;
  });
  return `{\n${fields.join('')}${indent}}`;
}
