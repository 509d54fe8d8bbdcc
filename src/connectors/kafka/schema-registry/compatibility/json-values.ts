import type { JsonSchemaObject } from '../formats/json-schema/keywords.ts';
import { withSortedKeys } from '../formats/json-text.ts';
import type { Comparison, Problem } from './problems.ts';

/** The keywords of two schemas for the same value. */
export interface KeywordPair {
  readonly reader: JsonSchemaObject;
  readonly writer: JsonSchemaObject;
  readonly path: string;
  readonly names: Comparison;
}

const ALL_TYPES = ['null', 'boolean', 'object', 'array', 'number', 'string'];
/** The keywords that limit a size, by the type that they apply to. */
const SIZES = { string: ['Length'], array: ['Items', 'Contains'], object: ['Properties'] };
const VALUES_SHOWN_MAX = 10;

/** The types that a schema allows. */
export function typesOf(schema: JsonSchemaObject): ReadonlySet<string> {
  if (schema['type'] !== undefined) return new Set([schema['type']].flat() as string[]);
  return new Set(valuesOf(schema)?.map(typeOfValue) ?? ALL_TYPES);
}

function typeOfValue(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'array';
  return Number.isInteger(value) ? 'integer' : typeof value;
}

function valuesOf(schema: JsonSchemaObject): readonly unknown[] | undefined {
  return 'const' in schema ? [schema['const']] : (schema['enum'] as readonly unknown[] | undefined);
}

/** Compares the keywords that have no subschemas: types, enums, bounds and patterns. */
export function* valueProblems(pair: KeywordPair): Iterable<Problem> {
  const { reader, writer, path, names } = pair;
  names.budget.spend((valuesOf(reader)?.length ?? 0) + (valuesOf(writer)?.length ?? 0));
  const written = typesOf(writer);
  const read = reader['type'] === undefined ? new Set(ALL_TYPES) : typesOf(reader);
  const lost = [...written].filter((type) => !read.has(type) && !(type === 'integer' && read.has('number')));
  if (lost.length > 0) {
    const rule =
      lost.length < written.size || (written.has('number') && read.has('integer'))
        ? 'TYPE_NARROWED'
        : 'TYPE_CHANGED';
    yield {
      path,
      rule,
      text: `${names.writer} allows ${lost.join(', ')}, but ${names.reader} allows only ${[...read].join(', ')}`,
    };
  }
  yield* enumProblems(pair);
  for (const [type, sizes] of Object.entries(SIZES))
    if (written.has(type)) for (const size of sizes) yield* sizeProblems(pair, size);
  if (written.has('string') && 'pattern' in reader && reader['pattern'] !== writer['pattern'])
    yield stricter(pair, 'pattern', 'CHANGED');
  if (written.has('array') && reader['uniqueItems'] === true && writer['uniqueItems'] !== true)
    yield stricter(pair, 'uniqueItems', 'ADDED');
  if (written.has('number') || written.has('integer')) yield* numberProblems(pair, !written.has('number'));
}

function* enumProblems({ reader, writer, path, names }: KeywordPair): Iterable<Problem> {
  const print = (value: unknown): string => {
    const text = JSON.stringify(withSortedKeys(value));
    names.budget.spend(text.length >> 4);
    return text;
  };
  const listed = new Set('const' in reader ? (reader['enum'] as unknown[] | undefined)?.map(print) : []);
  // With both keywords, the constant must also be in the list.
  const allowed = valuesOf(reader)
    ?.map(print)
    .filter((value) => listed.size === 0 || listed.has(value));
  if (allowed === undefined) return;
  const known = new Set(allowed);
  const lost = (valuesOf(writer) ?? (writer['type'] === 'null' ? [null] : undefined))
    ?.map(print)
    .filter((value) => !known.has(value));
  if (lost === undefined)
    yield {
      path,
      rule: 'ENUM_ADDED',
      text: `${names.reader} allows only listed values, and ${names.writer} allows others`,
    };
  else if (lost.length > 0)
    yield {
      path,
      rule: 'ENUM_ARRAY_NARROWED',
      text: `${names.writer} allows ${lost.slice(0, VALUES_SHOWN_MAX).join(', ')}, and ${names.reader} does not`,
    };
}

function* sizeProblems(pair: KeywordPair, size: string): Iterable<Problem> {
  const { reader, writer } = pair;
  const [min, max] = [`min${size}`, `max${size}`];
  const least = size === 'Contains' && 'contains' in reader ? 1 : 0;
  if (Number(reader[min] ?? least) > Number(writer[min] ?? least)) yield stricter(pair, min, 'INCREASED');
  if (Number(reader[max] ?? Infinity) < Number(writer[max] ?? Infinity))
    yield stricter(pair, max, 'DECREASED');
}

function* numberProblems(pair: KeywordPair, isInteger: boolean): Iterable<Problem> {
  const { reader, writer } = pair;
  for (const [side, sign, change] of [
    ['Minimum', -1, 'INCREASED'],
    ['Maximum', 1, 'DECREASED'],
  ] as const) {
    const read = boundOf(reader, side, sign);
    const written = boundOf(writer, side, sign);
    if (
      read.limit < written.limit ||
      (read.limit === written.limit && read.isExclusive && !written.isExclusive)
    )
      yield stricter(pair, read.isExclusive ? `exclusive${side}` : side.toLowerCase(), change);
  }
  if (typeof reader['multipleOf'] !== 'number') return;
  const ratio = Number(writer['multipleOf'] ?? (isInteger ? 1 : NaN)) / reader['multipleOf'];
  // Decimal fractions such as 0.1 divide with a rounding error.
  if (!(Math.abs(ratio - Math.round(ratio)) < ratio * 1e-12)) yield stricter(pair, 'multipleOf', 'CHANGED');
}

/** The tighter of the inclusive and the exclusive bound, times `sign`, so that a lower limit is always stricter. Draft 4 has a flag instead. */
function boundOf(
  schema: JsonSchemaObject,
  side: string,
  sign: number,
): { readonly limit: number; readonly isExclusive: boolean } {
  const limitOf = (value: unknown): number => (typeof value === 'number' ? value * sign : Infinity);
  const inclusive = limitOf(schema[side.toLowerCase()]);
  const exclusive = schema[`exclusive${side}`] === true ? inclusive : limitOf(schema[`exclusive${side}`]);
  return {
    limit: Math.min(inclusive, exclusive),
    isExclusive: exclusive <= inclusive && exclusive !== Infinity,
  };
}

function stricter({ reader, writer, path, names }: KeywordPair, keyword: string, change: string): Problem {
  const valueIn = (schema: JsonSchemaObject): string =>
    keyword in schema ? JSON.stringify(schema[keyword]) : 'not set';
  return {
    path,
    rule: `${keyword.replace(/[A-Z]/g, '_$&').toUpperCase()}_${keyword in writer ? change : 'ADDED'}`,
    text: `"${keyword}" is ${valueIn(writer)} in ${names.writer} and ${valueIn(reader)} in ${names.reader}`,
  };
}
