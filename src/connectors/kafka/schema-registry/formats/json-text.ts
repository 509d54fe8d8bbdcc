import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../../../base/json-depth.ts';
import { isObject } from '../../../../base/json.ts';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.ts';

/** Throws `SchemaError`. */
export function parseSchemaJson(text: string): unknown {
  if (isJsonTooDeep(text)) throw new SchemaError(`it is nested deeper than ${JSON_DEPTH_MAX} levels`);
  try {
    return JSON.parse(text, /\d[eE]\+?\d{3}|\d{300}/.test(text) ? requireFinite : undefined);
  } catch (error) {
    throw new SchemaError(`it is not valid JSON: ${problemOf(error)}`);
  }
}

/** A number such as 1e999 would be printed as null. */
function requireFinite(key: string, value: unknown): unknown {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw new Error(`the number at "${key}" is out of range`);
  return value;
}

/** A copy in which the keys of every object are sorted. */
export function withSortedKeys(json: unknown): unknown {
  if (Array.isArray(json)) return json.map(withSortedKeys);
  if (!isObject(json)) return json;
  return Object.fromEntries(
    Object.keys(json)
      .sort()
      .map((key) => [key, withSortedKeys(json[key])]),
  );
}
