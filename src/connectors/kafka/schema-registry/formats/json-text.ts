import { randomUUID } from 'node:crypto';
import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../../../base/json-depth.js';
import { isObject } from '../../../../base/json.js';
import { problemOf, SchemaError } from '../../../kit/schemas/schema-error.js';

/** Throws `SchemaError`. */
export function parseSchemaJson(text: string): unknown {
  if (isJsonTooDeep(text)) throw new SchemaError(`it is nested deeper than ${JSON_DEPTH_MAX} levels`);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new SchemaError(`it is not valid JSON: ${problemOf(error)}`);
  }
}

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const EXACT = randomUUID();
const EXACT_NUMBER = new RegExp(`"${EXACT}([^"]*)"`, 'g');

/**
 * Prints valid JSON text without white space, after `rewrite` has changed its value. A number that a double cannot hold, such as the
 * largest long, keeps its digits: `rewrite` sees it as a string.
 */
export function reprintJson(text: string, rewrite: (json: unknown) => unknown): string {
  const guarded = text.replace(STRING_OR_NUMBER, (token) => {
    const isInexact = !token.startsWith('"') && (token.length > 15 || !Number.isFinite(Number(token)));
    return isInexact ? `"${EXACT}${token}"` : token;
  });
  return JSON.stringify(rewrite(JSON.parse(guarded))).replace(EXACT_NUMBER, '$1');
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
