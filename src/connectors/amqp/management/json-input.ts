import * as v from 'valibot';
import { parseExactJson } from '../../../base/exact-json.ts';
import { isJsonTooDeep, JSON_DEPTH_MAX } from '../../../base/json-depth.ts';
import { jsonLimitProblem, type JsonLimits } from '../../../base/json-limits.ts';
import { isObject, tryParseJson } from '../../../base/json.ts';
import { readShape, type Table } from '../../../input/schemas/read.ts';
import { tableFromJson } from '../mapping/json-headers.ts';
import { badRequest } from './http-error.ts';

/** A request describes one thing. Definitions files have limits of their own. */
const JSON_LIMITS: JsonLimits = { valuesMax: 10_000, containersMax: 10_000 };

/** The JSON object in a request; no body is an empty one. Throws a 400 error. */
export function parseBody(body: Buffer): Table {
  if (body.length === 0) return {};
  const json = body.toString('utf8');
  const problem = jsonLimitProblem(json, JSON_LIMITS);
  if (problem !== undefined) throw badRequest(problem);
  if (isJsonTooDeep(json)) throw badRequest(`the body is nested deeper than ${JSON_DEPTH_MAX} levels`);
  const value = tryParseJson(json);
  if (value === undefined) throw badRequest('the body is not JSON');
  if (!isObject(value)) throw badRequest('the body is not a JSON object');
  // These become field tables, which hold integers of 64 bits.
  const tables = ['properties', 'arguments'].filter((name) => name in value);
  const exact = tables.length === 0 ? value : (parseExactJson(json) as Table);
  return { ...value, ...Object.fromEntries(tables.map((name) => [name, exact[name]])) };
}

/** The given fields of an object, validated; others are ignored. Throws a 400 error that names the first bad field. */
export function read<E extends v.ObjectEntries>(
  values: Table,
  entries: E,
): v.InferOutput<v.ObjectSchema<E, undefined>> {
  const result = readShape(v.object(entries), values);
  if ('value' in result) return result.value;
  const [problem] = result.problems;
  const name = String(problem.path[0]);
  throw badRequest(values[name] === undefined ? `key_missing: ${name}` : `${name} ${problem.text}`);
}

export const text = v.string('is not a string');
export const object = v.custom<Table>(isObject, 'is not an object');
export const textOr = (fallback: string) => v.nullish(text, fallback);
export const shortText = v.pipe(text, v.maxBytes(255, 'is longer than 255 bytes'));

/** RabbitMQ's tools also write booleans and numbers as text. */
export const flagOr = (fallback: boolean) =>
  v.pipe(
    v.nullish(v.union([v.boolean(), v.picklist(['true', 'false'])], 'is not a boolean'), fallback),
    v.transform((value) => String(value) === 'true'),
  );
export const wholeNumber = v.pipe(
  v.custom(
    (value) => (typeof value === 'string' || typeof value === 'number') && /^\d{1,16}$/.test(String(value)),
    'is not a whole number',
  ),
  v.transform(Number),
);

/** Some languages write an empty object as an empty list. */
export const objectOrEmpty = v.nullish(
  v.union(
    [
      object,
      v.pipe(
        v.strictTuple([]),
        v.transform((): Table => ({})),
      ),
    ],
    'is not an object',
  ),
  {},
);
export const fieldTable = v.pipe(
  objectOrEmpty,
  v.transform((value) => tableFromJson(value)),
);

/** A list, or text with commas. */
export const tagList = v.pipe(
  v.optional(v.unknown(), ''),
  v.transform((tags) => {
    const parts: readonly unknown[] = Array.isArray(tags)
      ? tags
      : typeof tags === 'string'
        ? tags.split(',')
        : [];
    return parts.flatMap((tag) => (typeof tag === 'string' && tag.trim() !== '' ? [tag.trim()] : []));
  }),
);
