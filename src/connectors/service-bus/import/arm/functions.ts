import { isDeepStrictEqual } from 'node:util';
import type { ExpansionBudget } from '../../../../input/files/expansion.ts';
import { tryJson } from '../../../../input/files/json.ts';
import { isTable, type Table } from '../../../../input/schemas/read.ts';
import { NotKnown, notKnown } from '../../../kit/not-known.ts';
import { INDEX } from './expression.ts';
import {
  allKnown,
  field,
  flagOf,
  gapFor,
  known,
  listOf,
  mergedTableOf,
  numberOf,
  tableOf,
  convertToString,
} from './values.ts';

/** ARM's own limit. */
const RANGE_ITEMS_MAX = 10_000;

type Call = (values: readonly unknown[], budget: ExpansionBudget) => unknown;

/** Like `convertToString`, but keeps unknown parts in the text. */
const partOf = (value: unknown): string =>
  value instanceof NotKnown
    ? gapFor(value)
    : typeof value === 'string'
      ? value
      : convertToString(value ?? '');
const lower = (value: unknown): string => convertToString(value).toLowerCase();
const identityOf = (value: unknown): string => JSON.stringify(allKnown(value));
const sequenceOf = (value: unknown): string | readonly unknown[] =>
  Array.isArray(value) ? listOf(value) : convertToString(value);
const sizeOf = (value: unknown): number =>
  known(value) === null ? 0 : isTable(value) ? Object.keys(value).length : sequenceOf(value).length;
const itemAt = (from: unknown, key: unknown): unknown =>
  Array.isArray(known(from)) ? listOf(from)[numberOf(key)] : field(from, convertToString(key));
const compared = (a: unknown, b: unknown): number =>
  typeof a === 'number' ? a - numberOf(b) : convertToString(a).localeCompare(convertToString(b), 'en');
const divisor = (value: unknown): number => numberOf(value) || notKnown('an expression divides by zero');

function joined(parts: readonly string[], separator: string, budget: ExpansionBudget): string {
  budget.spendChars(parts.length * separator.length);
  return parts.join(separator);
}

/** Objects are merged at every level. */
function union(a: Table, b: Table): Table {
  const merged = Object.entries(b).map(
    ([key, value]) => [key, isTable(value) && isTable(a[key]) ? union(a[key], value) : value] as const,
  );
  return { ...a, ...Object.fromEntries(merged) };
}

function resourceId(values: readonly unknown[]): string {
  const parts = values.map(partOf);
  const at = parts.findIndex((part) => /^[\w-]+(\.[\w-]+)+\/\w/.test(part));
  const [provider = '', ...types] = (parts[at] ?? notKnown('resourceId needs a resource type'))
    .split('/')
    .filter(Boolean);
  const names = parts
    .slice(at + 1)
    .join('/')
    .split('/');
  const scope = gapFor(
    new NotKnown('the id of a resource depends on the subscription and the resource group'),
  );
  return `${scope}/providers/${provider}${types.map((type, index) => `/${type}/${names[index] ?? ''}`).join('')}`;
}

/** The functions that need only their arguments, by name in lower case. An argument may be NotKnown. They throw NotKnown. */
export const FUNCTIONS: ReadonlyMap<string, Call> = new Map(
  Object.entries<Call>({
    [INDEX]: ([from, key]) => {
      const item = itemAt(from, key);
      return item === undefined
        ? notKnown(`an expression reads ${convertToString(key)}, which does not exist`)
        : item;
    },
    tryget: ([from, ...keys]) => keys.reduce((item, key) => itemAt(item, key), from) ?? null,
    true: () => true,
    false: () => false,
    null: () => null,
    not: ([value]) => !flagOf(value),
    and: (values) => !values.includes(false) && values.every(flagOf),
    or: (values) => values.includes(true) || values.some(flagOf),
    bool: ([value]) => flagOf(value),
    int: ([value]) => numberOf(value),
    string: ([value]) =>
      typeof known(value) === 'object' && value !== null ? identityOf(value) : convertToString(value ?? ''),
    json: ([text]) => {
      const value = tryJson(convertToString(text));
      return value === undefined ? notKnown('json() needs JSON') : value;
    },
    coalesce: (values) => values.find((value) => value !== null) ?? null,
    equals: ([a, b]) => isDeepStrictEqual(allKnown(a), allKnown(b)),
    greater: ([a, b]) => compared(a, b) > 0,
    greaterorequals: ([a, b]) => compared(a, b) >= 0,
    less: ([a, b]) => compared(a, b) < 0,
    lessorequals: ([a, b]) => compared(a, b) <= 0,
    add: ([a, b]) => numberOf(a) + numberOf(b),
    sub: ([a, b]) => numberOf(a) - numberOf(b),
    mul: ([a, b]) => numberOf(a) * numberOf(b),
    div: ([a, b]) => Math.trunc(numberOf(a) / divisor(b)),
    mod: ([a, b]) => numberOf(a) % divisor(b),
    min: (values) => values.flat().reduce((least: number, one) => Math.min(least, numberOf(one)), Infinity),
    max: (values) => values.flat().reduce((most: number, one) => Math.max(most, numberOf(one)), -Infinity),

    concat: (values) => (values.some(Array.isArray) ? values.flatMap(listOf) : values.map(partOf).join('')),
    format: ([pattern, ...values], budget) =>
      convertToString(pattern).replace(
        /\{\{|\}\}|\{(\d+)([,:][^{}]*)?\}/g,
        (found, index?: string, style?: string) => {
          if (index === undefined) return found.charAt(0);
          if (Number(index) >= values.length) notKnown('format() has too few arguments');
          const width =
            style === undefined
              ? '0'
              : (/^:[dD](\d\d?)$/.exec(style)?.[1] ?? notKnown('format() has a style that is not supported'));
          const text = partOf(values[Number(index)]).padStart(Number(width), '0');
          budget.spendChars(text.length);
          return text;
        },
      ),
    resourceid: resourceId,
    tolower: ([text]) => partOf(text).toLowerCase(),
    toupper: ([text]) => partOf(text).toUpperCase(),
    trim: ([text]) => convertToString(text).trim(),
    replace: ([text, old, replacement], budget) =>
      joined(convertToString(text).split(convertToString(old)), convertToString(replacement), budget),
    split: ([text, separators]) =>
      [separators]
        .flat()
        .reduce(
          (parts: string[], separator) => parts.flatMap((part) => part.split(convertToString(separator))),
          [separators === '/' ? partOf(text) : convertToString(text)],
        ),
    join: ([list, separator], budget) => joined(listOf(list).map(partOf), convertToString(separator), budget),
    substring: ([text, start = 0, length]) =>
      convertToString(text).slice(
        numberOf(start),
        length === undefined ? undefined : numberOf(start) + numberOf(length),
      ),
    padleft: ([text, width, char = ' '], budget) => {
      budget.spendChars(Math.max(0, numberOf(width)));
      return convertToString(text).padStart(numberOf(width), convertToString(char));
    },
    startswith: ([text, start]) => lower(text).startsWith(lower(start)),
    endswith: ([text, end]) => lower(text).endsWith(lower(end)),
    indexof: ([within, item]) =>
      Array.isArray(within)
        ? within.map(identityOf).indexOf(identityOf(item))
        : lower(within).indexOf(lower(item)),
    lastindexof: ([text, part]) => lower(text).lastIndexOf(lower(part)),
    base64: ([text]) => Buffer.from(convertToString(text)).toString('base64'),
    base64tostring: ([text]) => Buffer.from(convertToString(text), 'base64').toString(),

    array: ([value]) => (Array.isArray(known(value)) ? value : [value]),
    createarray: (values) => values,
    createobject: (values) =>
      Object.fromEntries(
        values.flatMap((key, at) => (at % 2 === 0 ? [[convertToString(key), values[at + 1]]] : [])),
      ),
    length: ([value]) => sizeOf(value),
    empty: ([value]) => sizeOf(value) === 0,
    contains: ([within, item]) => {
      if (Array.isArray(within)) return within.map(identityOf).includes(identityOf(item));
      return isTable(within)
        ? field(within, convertToString(item)) !== undefined
        : convertToString(within).includes(convertToString(item));
    },
    first: ([value]) => sequenceOf(value).at(0) ?? null,
    last: ([value]) => sequenceOf(value).at(-1) ?? null,
    take: ([value, count]) => sequenceOf(value).slice(0, Math.max(0, numberOf(count))),
    skip: ([value, count]) => sequenceOf(value).slice(Math.max(0, numberOf(count))),
    range: ([start, count]) =>
      numberOf(count) > RANGE_ITEMS_MAX
        ? notKnown(`range() gives more than ${RANGE_ITEMS_MAX} numbers`)
        : Array.from({ length: numberOf(count) }, (_, at) => numberOf(start) + at),
    flatten: ([lists]) => listOf(lists).flatMap(listOf),
    union: (values) =>
      values.some(Array.isArray)
        ? [...new Map(values.flatMap(listOf).map((item) => [identityOf(item), item])).values()]
        : values.map(mergedTableOf).reduce(union, {}),
    shallowmerge: ([tables]) =>
      Object.fromEntries(listOf(tables).flatMap((table) => Object.entries(mergedTableOf(table)))),
    objectkeys: ([table]) => Object.keys(tableOf(table)).sort(compared),
    items: ([table]) =>
      Object.entries(tableOf(table))
        .sort(([a], [b]) => compared(a, b))
        .map(([key, value]) => ({ key, value })),
  }),
);
