import { fieldToJson } from '../mapping/json-headers.ts';
import { erlangType } from '../mapping/publish-properties.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { erlangBinary } from '../wire/erlang-terms.ts';
import { ReplyError } from '../wire/reply.ts';

const MODES = ['all', 'any', 'all-with-x', 'any-with-x'] as const;
type MatchMode = (typeof MODES)[number];

/** The `x-match` of a binding; 406 with RabbitMQ's text when it is none of the four. */
export function matchMode(bindingArguments: FieldTable): MatchMode {
  const field = bindingArguments.get('x-match');
  if (field === undefined) return 'all';
  if (field.tag !== 'S') {
    const value = String(fieldToJson(field));
    throw new ReplyError(
      406,
      `Invalid x-match field type ${erlangType(field)} (value ${value}); expected longstr`,
    );
  }
  const text = Buffer.from(field.value).toString('utf8');
  const mode = MODES.find((known) => known === text);
  if (mode !== undefined) return mode;
  throw new ReplyError(
    406,
    `Invalid x-match field value ${erlangBinary(field.value)}; expected all, any, all-with-x, or any-with-x`,
  );
}

/** The conditions of a binding. Plain `all` and `any` ignore keys that begin with `x-`. */
export function conditionsOf(bindingArguments: FieldTable): readonly (readonly [string, FieldValue])[] {
  const withX = matchMode(bindingArguments).endsWith('-with-x');
  return [...bindingArguments].filter(([key]) => key !== 'x-match' && (withX || !key.startsWith('x-')));
}

/**
 * Whether a binding of a headers exchange matches. A void value requires only that the key is
 * present. Without conditions, `all` matches everything and `any` matches nothing.
 */
export function headersMatch(bindingArguments: FieldTable, headers: FieldTable): boolean {
  const any = matchMode(bindingArguments).startsWith('any');
  for (const [key, wanted] of conditionsOf(bindingArguments)) {
    if (meetsCondition(wanted, headers.get(key)) === any) return any;
  }
  return !any;
}

export function meetsCondition(wanted: FieldValue, found: FieldValue | undefined): boolean {
  return found !== undefined && (wanted.tag === 'V' || sameHeader(wanted, found));
}

/**
 * As in RabbitMQ, top-level values are compared without their types: a timestamp equals its number,
 * and a text equals its bytes. Values inside an array or a table must also have the same type.
 */
function sameHeader(wanted: FieldValue, found: FieldValue): boolean {
  if (wanted.tag === 'A' || wanted.tag === 'F') return sameWithTypes(wanted, found);
  return sameValue(withoutType(wanted), withoutType(found));
}

function withoutType(field: FieldValue): FieldValue {
  if (field.tag === 'T') return { tag: 'l', value: field.value };
  return field.tag === 'x' ? { tag: 'S', value: field.value } : field;
}

function sameWithTypes(a: FieldValue, b: FieldValue): boolean {
  if (erlangType(a) !== erlangType(b)) return false;
  if (a.tag === 'A' && b.tag === 'A') {
    return a.value.length === b.value.length && a.value.every((item, i) => isSame(item, b.value[i]));
  }
  if (a.tag === 'F' && b.tag === 'F') {
    return (
      a.value.size === b.value.size && [...a.value].every(([key, item]) => isSame(item, b.value.get(key)))
    );
  }
  return sameValue(a, b);
}

function isSame(a: FieldValue, b: FieldValue | undefined): boolean {
  return b !== undefined && sameWithTypes(a, b);
}

/** Equal by value: widths of integers do not count, and an integer equals the same floating-point number. */
export function sameValue(a: FieldValue, b: FieldValue): boolean {
  const x = numeric(a);
  const y = numeric(b);
  // eslint-disable-next-line eqeqeq -- only `==` compares a bigint with a number by value
  if (x !== undefined || y !== undefined) return x !== undefined && y !== undefined && x == y;
  if (a.tag !== b.tag) return false;
  switch (a.tag) {
    case 'S':
    case 'x':
      return b.value instanceof Uint8Array && Buffer.compare(a.value, b.value) === 0;
    case 'A':
      return (
        b.tag === 'A' &&
        a.value.length === b.value.length &&
        a.value.every((item, i) => {
          const other = b.value[i];
          return other !== undefined && sameValue(item, other);
        })
      );
    case 'F':
      return b.tag === 'F' && sameTable(a.value, b.value);
    case 'D':
      return b.tag === 'D' && a.value.scale === b.value.scale && a.value.unscaled === b.value.unscaled;
    default:
      return a.value === b.value;
  }
}

/**
 * An index key that is equal for values that `sameValue` or `sameHeader` treat as equal. Different
 * values may share it.
 */
export function valueKey({ tag, value }: FieldValue): string {
  if (typeof value === 'number' || typeof value === 'bigint') return `n${String(Number(value))}`;
  if (tag === 'S' || tag === 'x') return `S${Buffer.from(value).toString('latin1')}`;
  return tag === 't' ? `${tag}${String(value)}` : tag;
}

/** Like `valueKey`, for whole tables and `sameTable`. */
export function tableKey(table: FieldTable): string {
  if (table.size === 0) return '';
  return [...table]
    .map(([key, field]) => `${key}\0${valueKey(field)}`)
    .sort()
    .join('\0');
}

/** Equal keys with equal values, in any order. */
export function sameTable(a: FieldTable, b: FieldTable): boolean {
  if (a.size !== b.size) return false;
  for (const [key, field] of a) {
    const other = b.get(key);
    if (other === undefined || !sameValue(field, other)) return false;
  }
  return true;
}

function numeric(field: FieldValue): number | bigint | undefined {
  if (field.tag === 'T') return undefined;
  if (typeof field.value === 'number' || typeof field.value === 'bigint') return field.value;
  return undefined;
}
