// Terraform tells lists from tuples and maps from objects. That decides `==`, and which values are converted to strings.
import { checkNesting, type ExpansionBudget } from '../../../input/files/expansion.ts';
import { NotKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import { compare, unsureOf } from './numbers.ts';
import {
  isList,
  isMap,
  isNumeric,
  known,
  listOf,
  mapOf,
  convertToString,
  ValueSet,
  type Value,
  type ValueMap,
} from './values.ts';

/** `uniform`: a list or a map, whose items have one type. `structural`: a tuple or an object. */
type Kind = 'uniform' | 'structural';
type Collection = readonly Value[] | ValueMap;

/** A collection that is not in here may be of either kind. */
const KINDS = new WeakMap<object, Kind | undefined>();

const isCollection = (value: Value): value is Collection => Array.isArray(value) || value instanceof Map;
const isScalar = (value: Value): boolean => typeof value !== 'object' || isNumeric(value);

/** `collection` must be new, because values are shared. */
export function withKind<T extends Collection>(kind: Kind | undefined, collection: T): T {
  KINDS.set(collection, kind);
  return collection;
}

export function kindOf(value: Value): Kind | undefined {
  if (value instanceof ValueSet) return 'uniform';
  return isCollection(value) ? KINDS.get(value) : undefined;
}

/** A new collection of the same shape with other items. */
function withItems(collection: Collection, items: readonly Value[], kind: Kind | undefined): Collection {
  if (isList(collection)) return withKind(kind, [...items]);
  return withKind(kind, new Map(Array.from(collection.keys(), (key, at) => [key, items[at] ?? null])));
}

/** The collection as a list or a map, with its items converted to one type. */
export function asUniform(collection: Collection, budget: ExpansionBudget): Collection {
  return withItems(collection, unified([...collection.values()], budget), 'uniform');
}

/** Marks decoded JSON or YAML, which has only tuples and objects. */
export function allStructural(value: Value): Value {
  if (isCollection(value)) for (const item of withKind('structural', value).values()) allStructural(item);
  return value;
}

/** The values, converted to one type as Terraform converts the results of a conditional. Values that it would refuse stay as they are. */
export function unified(values: readonly Value[], budget: ExpansionBudget, depth = 0): readonly Value[] {
  checkNesting(depth);
  budget.spend(values.length);
  const present = values.filter((value) => value !== null && !(value instanceof NotKnown));
  if (present.length < 2) return values;
  if (present.every(isScalar)) {
    const hasString = present.some((value) => typeof value === 'string');
    return hasString
      ? values.map((value) => (isScalar(value) ? orUnknown(() => convertToString(value)) : value))
      : values;
  }
  if (!present.every(Array.isArray) && !present.every((value) => value instanceof Map)) return values;
  const converted = unifiedCollections(present as Collection[], budget, depth + 1).reverse();
  return values.map((value) => (isCollection(value) ? (converted.pop() ?? null) : value));
}

function unifiedCollections(
  all: readonly Collection[],
  budget: ExpansionBudget,
  depth: number,
): Collection[] {
  const keysOf = (one: Collection): (string | number)[] => [...one.keys()];
  const itemAt = (one: Collection, key: string | number): Value =>
    (isList(one) ? one[Number(key)] : one.get(String(key))) ?? null;
  const shapes = new Set(all.map((one) => JSON.stringify(keysOf(one).sort())));
  // Tuples of one length, and objects with the same attributes, are converted item by item.
  if (shapes.size === 1 && all.every((one) => kindOf(one) !== 'uniform')) {
    const columns = new Map(
      keysOf(all[0] ?? []).map((key) => [
        key,
        unified(
          all.map((one) => itemAt(one, key)),
          budget,
          depth,
        ),
      ]),
    );
    const kind = all.every((one) => kindOf(one) === 'structural') ? 'structural' : undefined;
    return all.map((one, row) =>
      withItems(
        one,
        keysOf(one).map((key) => columns.get(key)?.[row] ?? null),
        kind,
      ),
    );
  }
  const items = unified(
    all.flatMap((one) => [...one.values()]),
    budget,
    depth,
  );
  let end = 0;
  return all.map((one) => withItems(one, items.slice(end, (end += keysOf(one).length)), 'uniform'));
}

/** Terraform's `==`, for which values of different types are never equal. Throws NotKnown. */
export function isEqual(a: Value, b: Value, budget: ExpansionBudget, depth = 0): boolean {
  checkNesting(depth);
  budget.spend(1);
  known(a);
  known(b);
  if (isNumeric(a) && isNumeric(b)) return compare(a, b) === 0;
  const pairs = pairsOf(a, b);
  if (pairs === undefined) return a === b;
  const [kindA, kindB] = [kindOf(a), kindOf(b)];
  if (kindA !== undefined && kindB !== undefined && kindA !== kindB) return false;
  if (!pairs.every(([one, other]) => isEqual(one, other, budget, depth + 1))) return false;
  // The types of empty lists differ if those of their items would.
  if (a !== b && (kindA === undefined || kindB === undefined || (kindA === 'uniform' && pairs.length === 0)))
    unsureOf('the types of two collections that are compared');
  return true;
}

/** The items that correspond to each other. Undefined unless both are collections of one shape. */
function pairsOf(a: Value, b: Value): (readonly [Value, Value])[] | undefined {
  if (isList(a) && isList(b)) {
    const [first, second] = [listOf(a), listOf(b)];
    const isAlike = first.length === second.length && a instanceof ValueSet === b instanceof ValueSet;
    return isAlike ? first.map((item, at) => [item, second[at] ?? null]) : undefined;
  }
  if (!isMap(a) || !isMap(b)) return undefined;
  const [first, second] = [mapOf(a), mapOf(b)];
  const isAlike = first.size === second.size && [...first.keys()].every((key) => second.has(key));
  return isAlike ? Array.from(first, ([key, item]) => [item, second.get(key) ?? null]) : undefined;
}
