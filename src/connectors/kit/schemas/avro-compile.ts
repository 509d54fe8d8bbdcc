import type { Schema } from 'avsc';
import { isObject } from '../../../base/json.ts';
import { avro } from '../on-demand.ts';
import { avroNodes, type AvroNode, type LinkedType } from './avro-node.ts';
import { SCHEMA_LIMITS } from './limits.ts';
import { problemOf, SchemaError } from './schema-error.ts';

/**
 * The types of an Avro definition, the top-level one first. Throws `SchemaError`. Without `sizeMax`, no limit applies. The library only
 * checks the definition and resolves its names. It would expand shared records for defaults and data, at a cost that grows exponentially.
 */
export function compileAvroNodes(
  json: unknown,
  sizeMax: number | undefined,
  link: (json: unknown) => LinkedType = linkWithLibrary,
): readonly [AvroNode, ...AvroNode[]] {
  const size = { total: 0, nameChars: 0 };
  const bare = withoutDefaults(json, size);
  if (sizeMax !== undefined && size.total > sizeMax) {
    throw new SchemaError(
      `the definition has too many types, fields and symbols: its size is ${size.total}, and the limit is ${sizeMax}`,
    );
  }
  if (sizeMax !== undefined && size.nameChars > SCHEMA_LIMITS.nameCharsMax) {
    throw new SchemaError(`the definition has a name of more than ${SCHEMA_LIMITS.nameCharsMax} characters`);
  }
  try {
    return avroNodes(link(bare), json);
  } catch (error) {
    throw new SchemaError(problemOf(error));
  }
}

function linkWithLibrary(json: unknown): LinkedType {
  const options = { noAnonymousTypes: true, omitRecordMethods: true, wrapUnions: true };
  return avro().Type.forSchema(json as Schema, options) as unknown as LinkedType;
}

/** A copy of a type's JSON without the defaults of fields. Adds the cost of compiling it to `size`. */
function withoutDefaults(json: unknown, size: { total: number; nameChars: number }): unknown {
  size.total++;
  if (Array.isArray(json)) {
    size.total += json.length;
    return json.map((branch) => withoutDefaults(branch, size));
  }
  if (!isObject(json)) return json;
  const copy = { ...json };
  const { name, namespace, symbols, aliases, fields } = json;
  for (const text of [name, namespace])
    if (typeof text === 'string') size.nameChars = Math.max(size.nameChars, text.length);
  if (name !== undefined) size.total += SCHEMA_LIMITS.avroRecordWeight;
  for (const list of [symbols, aliases]) if (Array.isArray(list)) size.total += list.length;
  for (const key of ['items', 'values']) if (key in json) copy[key] = withoutDefaults(json[key], size);
  if (Array.isArray(fields)) {
    copy['fields'] = fields.map((field: unknown) =>
      isObject(field) ? { ...field, default: undefined, type: withoutDefaults(field['type'], size) } : field,
    );
  }
  return copy;
}
