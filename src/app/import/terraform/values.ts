import { checkNesting, type ExpansionBudget } from '../../../input/files/expansion.js';
import { isTable } from '../../../input/schemas/read.js';
import { NotKnown, orUnknown } from '../../../connectors/kit/not-known.js';

/** A value of Terraform's language. A collection may hold NotKnown, which is thrown when that item is used. */
export type Value =
  null | boolean | number | string | readonly Value[] | ValueSet | ValueMap | Deferred | NotKnown;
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

function wrongType(value: Value | undefined, wanted: string): never {
  if (value === undefined) fail('a function has too few arguments');
  const found =
    known(value) === null ? 'null' : isList(value) ? 'a list' : isMap(value) ? 'a map' : `a ${typeof value}`;
  fail(`expected ${wanted}, but found ${found}`);
}

export function textOf(value: Value | undefined): string {
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  return typeof value === 'string' ? value : wrongType(value, 'a string');
}

export function numberOf(value: Value | undefined): number {
  if (typeof value === 'string' && /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(value))
    return Number(value);
  return typeof value === 'number' ? value : wrongType(value, 'a number');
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

/** The value as JSON data. Throws NotKnown if any part is unknown. */
export function toPlain(value: Value, budget: ExpansionBudget, depth = 0): unknown {
  checkNesting(depth);
  budget.spend(1);
  if (typeof value === 'string') budget.spendChars(value.length);
  if (isList(value)) return listOf(value).map((item) => toPlain(item, budget, depth + 1));
  if (!isMap(value)) return known(value);
  return Object.fromEntries(
    sortedEntries(value).map(([key, item]) => [toPlain(key, budget), toPlain(item, budget, depth + 1)]),
  );
}

export function fromPlain(data: unknown): Value {
  if (Array.isArray(data)) return data.map(fromPlain);
  if (data instanceof NotKnown) return data;
  if (isTable(data)) return new Map(Object.entries(data).map(([key, item]) => [key, fromPlain(item)]));
  return (data ?? null) as Value;
}

/** A text that is the same for equal values. Throws NotKnown. */
export function identityOf(value: Value | undefined, budget: ExpansionBudget): string {
  return JSON.stringify(toPlain(value ?? null, budget));
}

export function distinct(items: readonly Value[], budget: ExpansionBudget): Value[] {
  return [...new Map(items.map((item) => [identityOf(item, budget), item])).values()];
}
