import { closingQuote } from '../../../base/json-limits.ts';

/** A parsed value. Integers that may not fit in a double are strings. */
export type JsonValue =
  | null
  | boolean
  | number
  | string
  | readonly JsonValue[]
  | { readonly [key: string]: JsonValue };

/** An integer with this many digits may not fit in a double. */
const LONG = /\d{16}/;
/** It matches only from the start of a number; else a long run of digits would be tried from each of them. */
const LONG_INTEGERS = /(?<![\d.eE+-])-?\d{16,}(?![\d.eE])/g;

/**
 * Like JSON.parse, but returns long integers as strings to keep their precision. Throws
 * SyntaxError.
 */
export function parseJson(text: string): JsonValue {
  return JSON.parse(LONG.test(text) ? quoteLongIntegers(text) : text) as JsonValue;
}

/** Quotes the long integers outside strings. Invalid JSON stays invalid. */
function quoteLongIntegers(text: string): string {
  let out = '';
  let at = 0;
  for (;;) {
    const begin = text.indexOf('"', at);
    const end = begin < 0 ? text.length : begin;
    out += text.slice(at, end).replace(LONG_INTEGERS, '"$&"');
    if (begin < 0) return out;
    at = closingQuote(text, begin) + 1;
    out += text.slice(begin, at);
  }
}

/** Writes a value as JSON: maps as objects, bigints as plain integers. `indent` is put before every level; '' = one line. */
export function writeJson(value: unknown, indent = '', depth = ''): string {
  if (typeof value === 'bigint') return value.toString();
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  const inner = depth + indent;
  const [open, close, parts] = Array.isArray(value)
    ? (['[', ']', value.map((each) => writeJson(each, indent, inner))] as const)
    : (['{', '}', entries(value, indent, inner)] as const);
  if (parts.length === 0) return open + close;
  if (indent === '') return `${open}${parts.join(',')}${close}`;
  return `${open}\n${inner}${parts.join(`,\n${inner}`)}\n${depth}${close}`;
}

function entries(value: object, indent: string, inner: string): string[] {
  const pairs = value instanceof Map ? [...(value as ReadonlyMap<string, unknown>)] : Object.entries(value);
  const colon = indent === '' ? ':' : ': ';
  return pairs
    .filter(([, each]) => each !== undefined)
    .map(([key, each]) => `${JSON.stringify(key)}${colon}${writeJson(each, indent, inner)}`);
}
