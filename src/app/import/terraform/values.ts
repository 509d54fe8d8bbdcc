import { NUMBER_TEXT, stringifyExactJson, stringifyMember } from '../../../base/exact-json.ts';
import { checkNesting, type ExpansionBudget } from '../../../input/files/expansion.ts';
import { isTable } from '../../../input/schemas/read.ts';
import { NotKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import { Approximate, numberText, parseNumber, unsureOf, type Numeric } from './numbers.ts';

/** A value of Terraform's language. A collection may hold NotKnown, which is thrown when that item is used. */
export type Value =
  | null
  | boolean
  | Numeric
  | string
  | readonly Value[]
  | ValueSet
  | ValueMap
  | Deferred
  | NotKnown;
export type ValueMap = ReadonlyMap<string, Value>;

/** An error that Terraform would report too, and that `try` and `can` catch. The message never quotes a value. */
export class EvaluationError extends Error {}

export class ValueSet {
  /** Distinct, and in Terraform's order. */
  readonly items: readonly Value[];

  constructor(items: readonly Value[], budget: ExpansionBudget) {
    const sorted = distinct(items, budget);
    if (sorted.every((item) => typeof item === 'number')) sorted.sort((a, b) => a - b);
    else if (sorted.every((item) => typeof item === 'string')) sorted.sort();
    this.items = sorted;
  }
}

/** An object whose attributes are computed when they are used, such as a resource. */
export class Deferred {
  readonly keys: () => Iterable<string>;
  /** Throws NotKnown or EvaluationError. */
  readonly get: (name: string) => Value;

  constructor(keys: () => Iterable<string>, get: (name: string) => Value) {
    this.keys = keys;
    this.get = get;
  }
}

export function fail(message: string): never {
  throw new EvaluationError(message);
}

export function known(value: Value): Exclude<Value, NotKnown> {
  if (value instanceof NotKnown) throw value;
  return value;
}

export function isList(value: Value): value is readonly Value[] | ValueSet {
  return Array.isArray(value) || value instanceof ValueSet;
}

export function isMap(value: Value): value is ValueMap | Deferred {
  return value instanceof Map || value instanceof Deferred;
}

export function isNumeric(value: Value | undefined): value is Numeric {
  return typeof value === 'number' || value instanceof Approximate;
}

function wrongType(value: Value | undefined, wanted: string): never {
  if (value === undefined) fail('a function has too few arguments');
  const found =
    known(value) === null
      ? 'null'
      : isList(value)
        ? 'a list'
        : isMap(value)
          ? 'a map'
          : `a ${isNumeric(value) ? 'number' : typeof value}`;
  fail(`expected ${wanted}, but found ${found}`);
}

export function convertToString(value: Value | undefined): string {
  if (isNumeric(value)) return numberText(value);
  if (typeof value === 'boolean') return String(value);
  return typeof value === 'string' ? value : wrongType(value, 'a string');
}

export function numericOf(value: Value | undefined): Numeric {
  if (typeof value === 'string' && /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(value))
    return parseNumber(value);
  return isNumeric(value) ? value : wrongType(value, 'a number');
}

/** Like `numericOf`, for a number that must be exact. */
export function numberOf(value: Value | undefined): number {
  const number = numericOf(value);
  return typeof number === 'number' ? number : unsureOf('all digits of a number');
}

export function flagOf(value: Value | undefined): boolean {
  if (value === 'true' || value === '1') return true;
  if (value === 'false' || value === '0') return false;
  return typeof value === 'boolean' ? value : wrongType(value, 'true or false');
}

export function listOf(value: Value | undefined): readonly Value[] {
  if (value === undefined || !isList(value)) wrongType(value, 'a list');
  return value instanceof ValueSet ? value.items : value;
}

export function mapOf(value: Value | undefined): ValueMap {
  if (value === undefined || !isMap(value)) wrongType(value, 'a map');
  if (!(value instanceof Deferred)) return value;
  return new Map([...value.keys()].map((key) => [key, orUnknown(() => value.get(key))]));
}

/** The entries of a map in Terraform's order, which is by key. */
export function sortedEntries(value: Value | undefined): [string, Value][] {
  return [...mapOf(value)].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** The keys and values that a `for` or a `dynamic` block visits. */
export function entriesOf(value: Value): (readonly [Value, Value])[] {
  if (value instanceof ValueSet) return value.items.map((item) => [item, item]);
  return isList(value) ? listOf(value).map((item, index) => [index, item]) : sortedEntries(value);
}

/** The value as JSON data. A number with too many digits becomes what `long` makes of them. Throws NotKnown if any part is unknown. */
export function toPlain(
  value: Value,
  budget: ExpansionBudget,
  long = (digits: string): unknown => digits,
  depth = 0,
): unknown {
  checkNesting(depth);
  budget.spend(1);
  const inner = (item: Value): unknown => toPlain(item, budget, long, depth + 1);
  if (typeof value === 'string') budget.spendChars(value.length);
  if (isNumeric(value) && !(typeof value === 'number' && Math.abs(value) <= Number.MAX_SAFE_INTEGER))
    return long(numberText(value));
  if (isList(value)) return listOf(value).map(inner);
  if (!isMap(value)) return known(value);
  return Object.fromEntries(sortedEntries(value).map(([key, item]) => [toPlain(key, budget), inner(item)]));
}

/** Long numbers keep their digits if the data comes from `tryJson`. */
export function fromPlain(data: unknown): Value {
  if (data instanceof NotKnown || data instanceof Approximate) return data;
  const member = (key: string, item: unknown): Value =>
    typeof item === 'number' && String(item).length > 15
      ? parseNumber(stringifyMember(data as object, key))
      : fromPlain(item);
  if (Array.isArray(data)) return data.map((item, index) => member(String(index), item));
  if (isTable(data)) return new Map(Object.entries(data).map(([key, item]) => [key, member(key, item)]));
  return (data ?? null) as Value;
}

/** The value as JSON, which is the same for equal values. Throws NotKnown. */
export function identityOf(value: Value | undefined, budget: ExpansionBudget): string {
  const longs: string[] = [];
  const plain = toPlain(value ?? null, budget, (digits) => {
    longs.push(digits);
    return { [NUMBER_TEXT]: digits };
  });
  return longs.length > 0 ? stringifyExactJson(plain) : JSON.stringify(plain);
}

export function distinct(items: readonly Value[], budget: ExpansionBudget): Value[] {
  return [...new Map(items.map((item) => [identityOf(item, budget), item])).values()];
}
