import { checkNesting, type ExpansionBudget } from '../../../../input/files/expansion.ts';
import { unified } from '../collection-kinds.ts';
import { calculate, type Numeric } from '../numbers.ts';
import { isDeployed } from '../unknowns.ts';
import {
  Deferred,
  distinct,
  fail,
  flagOf,
  identityOf,
  isList,
  isMap,
  known,
  listOf,
  mapOf,
  numberOf,
  numericOf,
  sortedEntries,
  convertToString,
  ValueSet,
  type Value,
} from '../values.ts';
import type { Functions } from './index.ts';

/** Terraform's own limit. */
const RANGE_ITEMS_MAX = 1_024;

export const COLLECTION_FUNCTIONS: Functions = {
  alltrue: ([list]) => listOf(list).every((item) => item !== null && flagOf(item)),
  anytrue: ([list]) => listOf(list).some((item) => item !== null && flagOf(item)),
  chunklist: ([list, size]) => {
    const items = listOf(list);
    const step = numberOf(size) >= 1 ? numberOf(size) : Math.max(1, items.length);
    return Array.from({ length: Math.ceil(items.length / step) }, (_, at) =>
      items.slice(at * step, (at + 1) * step),
    );
  },
  coalesce: (values, { budget }) =>
    unified(values, budget).find((value) => known(value) !== null && value !== '') ??
    fail('every argument of coalesce is empty'),
  coalescelist: (lists) =>
    lists.find((list) => list !== null && listOf(list).length > 0) ??
    fail('every argument of coalescelist is empty'),
  compact: ([list]) =>
    listOf(list)
      .filter((item) => known(item) !== null && item !== '')
      .map(convertToString),
  concat: (lists) => lists.flatMap(listOf),
  contains: ([list, value], { budget }) => indexOf(list, value, budget) >= 0,
  distinct: ([list], { budget }) => distinct(unified(listOf(list), budget), budget),
  element: ([list, index]) => {
    const items = listOf(list);
    return items.length === 0
      ? fail('element needs a list with items')
      : (items.at(numberOf(index) % items.length) ?? null);
  },
  flatten: ([list], { budget }) => flattened(listOf(list), budget, 0),
  index: ([list, value], { budget }) => {
    const at = indexOf(list, value, budget);
    return at < 0 ? fail('index does not find the item') : at;
  },
  keys: ([map]) => (map instanceof Deferred ? [...map.keys()] : [...mapOf(map).keys()]).sort(),
  length: ([value = null]) =>
    isMap(value)
      ? mapOf(value).size
      : isList(value)
        ? listOf(value).length
        : Array.from(convertToString(value)).length,
  // `list` and `map` are from before Terraform 0.12.
  list: (values) => values,
  map: (values) =>
    new Map(
      values.flatMap((key, at) =>
        at % 2 === 0 ? [[convertToString(key), values[at + 1] ?? null] as const] : [],
      ),
    ),
  lookup: ([map, key, fallback]) => {
    if (isDeployed(map)) return map.at(convertToString(key));
    if (map instanceof Deferred && fallback === undefined) return map.get(convertToString(key));
    const value = mapOf(map).get(convertToString(key));
    if (value !== undefined) return value;
    return fallback === undefined ? fail(`a map has no key '${convertToString(key)}'`) : fallback;
  },
  matchkeys: ([values, keys, wanted], { budget }) =>
    listOf(values).filter((_, at) => indexOf(wanted, listOf(keys)[at], budget) >= 0),
  merge: (maps) => new Map(maps.flatMap((map) => (map === null ? [] : [...mapOf(map)]))),
  one: ([list]) =>
    listOf(list).length > 1 ? fail('one needs a list with at most one item') : (listOf(list)[0] ?? null),
  range: (values) => {
    const [start = 0, end = 0, given] = (values.length === 1 ? [0, ...values] : values).map(numberOf);
    const step = given ?? (end < start ? -1 : 1);
    const length = Math.ceil((end - start) / step);
    if (!(length >= 0 && length <= RANGE_ITEMS_MAX)) fail(`range must give 0 to ${RANGE_ITEMS_MAX} numbers`);
    return Array.from({ length }, (_, at) => calculate('add', start, calculate('multiply', at, step)));
  },
  reverse: ([list]) => [...listOf(list)].reverse(),
  setintersection: ([first, ...others], { budget }) =>
    new ValueSet(
      listOf(first).filter((item) => others.every((other) => indexOf(other, item, budget) >= 0)),
      budget,
    ),
  setproduct: (lists, { budget }) => {
    budget.spend(
      lists.reduce((steps: number, list) => steps * Math.max(1, listOf(list).length), lists.length),
    );
    const rows = lists.reduce<Value[][]>(
      (all, list) => all.flatMap((row) => listOf(list).map((item) => [...row, item])),
      [[]],
    );
    return lists.some((list) => list instanceof ValueSet) ? new ValueSet(rows, budget) : rows;
  },
  setsubtract: ([first, second], { budget }) => {
    const removed = new Set(listOf(second).map((item) => identityOf(item, budget)));
    return new ValueSet(
      listOf(first).filter((item) => !removed.has(identityOf(item, budget))),
      budget,
    );
  },
  setunion: (lists, { budget }) => new ValueSet(unified(lists.flatMap(listOf), budget), budget),
  slice: ([list, start, end]) => {
    const [from, to] = [numberOf(start), numberOf(end)];
    return from < 0 || from > to || to > listOf(list).length
      ? fail('a slice is beyond its list')
      : listOf(list).slice(from, to);
  },
  sort: ([list]) => listOf(list).map(convertToString).sort(),
  sum: ([list]) => listOf(list).reduce((sum: Numeric, item) => calculate('add', sum, numericOf(item)), 0),
  tolist: ([list]) => (list === null ? null : listOf(list)),
  tomap: ([map]) => (map === null ? null : mapOf(map)),
  toset: ([list], { budget }) => (list === null ? null : new ValueSet(unified(listOf(list), budget), budget)),
  transpose: ([map], { budget }) => {
    const result = new Map<string, string[]>();
    for (const [key, list] of sortedEntries(map))
      for (const item of listOf(list).map(convertToString)) {
        budget.spend(1);
        if (result.get(item)?.push(key) === undefined) result.set(item, [key]);
      }
    return result;
  },
  values: ([map]) => sortedEntries(map).map(([, value]) => value),
  zipmap: ([keys, values]) => {
    if (listOf(keys).length !== listOf(values).length) fail('the lists of zipmap differ in length');
    return new Map(listOf(keys).map((key, at) => [convertToString(key), listOf(values)[at] ?? null]));
  },
};

function indexOf(list: Value | undefined, value: Value | undefined, budget: ExpansionBudget): number {
  const wanted = identityOf(value, budget);
  return listOf(list).findIndex((item) => identityOf(item, budget) === wanted);
}

/** An unknown item could be a list of any length, so it makes the result unknown. */
function flattened(items: readonly Value[], budget: ExpansionBudget, depth: number): Value[] {
  checkNesting(depth);
  budget.spend(items.length + 1);
  return items.flatMap((item) => (isList(known(item)) ? flattened(listOf(item), budget, depth + 1) : [item]));
}
