/* Each filter's meaning, and its text in the languages that can express it. */
import type { Filter } from '../options.ts';
import type { Message } from '../script.ts';

interface Fields {
  readonly colour?: string | undefined;
  readonly size?: string | undefined;
  readonly total?: number | undefined;
}

interface Spellings {
  /** SNS and EventBridge. */
  readonly pattern: object;
  readonly sql?: string;
  readonly pubSub?: string;
  /** The arguments of a binding. */
  readonly headers?: object;
}

export const COLOURS = ['red', 'red', 'red', 'blue', 'blue', 'green', 'Red', 'dark-red', 'reddish'];
export const SIZES = ['s', 'xl'];
export const TOTALS = [7, 7, 100, 250, 250, -3];

export const FILTERS: Readonly<Record<Filter, Spellings & { passes(fields: Fields): boolean }>> = {
  red: {
    passes: ({ colour }) => colour === 'red',
    pattern: { colour: ['red'] },
    sql: "colour = 'red'",
    pubSub: 'attributes.colour = "red"',
    headers: { colour: 'red' },
  },
  listed: {
    passes: ({ colour }) => colour === 'blue' || colour === 'red',
    pattern: { colour: ['blue', 'pink', 'red'] },
    sql: "colour IN ('blue', 'pink', 'red')",
    pubSub: 'attributes.colour = "blue" OR attributes.colour = "pink" OR attributes.colour = "red"',
  },
  'not-red': {
    passes: ({ colour = 'red' }) => colour !== 'red',
    pattern: { colour: [{ 'anything-but': 'red' }] },
    sql: "NOT (colour = 'red')",
    pubSub: 'attributes:colour AND attributes.colour != "red"',
  },
  unlisted: {
    passes: ({ colour = 'red' }) => colour !== 'blue' && colour !== 'red',
    pattern: { colour: [{ 'anything-but': ['blue', 'red'] }] },
    sql: "colour NOT IN ('pink', 'red') AND colour <> 'blue'",
    pubSub: 'attributes:colour AND NOT (attributes.colour = "blue" OR attributes.colour = "red")',
  },
  prefixed: {
    passes: ({ colour = '' }) => colour.startsWith('red'),
    pattern: { colour: [{ prefix: 'red' }] },
    sql: "colour LIKE 'r_d%'",
    pubSub: 'hasPrefix(attributes.colour, "red")',
  },
  suffixed: {
    passes: ({ colour = '' }) => /red$|^b.*e$/.test(colour),
    pattern: { colour: [{ suffix: 'red' }, { wildcard: 'b*e' }] },
    sql: "colour LIKE '%red' OR colour LIKE 'b%e'",
  },
  'any-case': {
    passes: ({ colour = '' }) => colour.toLowerCase() === 'red',
    pattern: { colour: [{ 'equals-ignore-case': 'RED' }] },
  },
  sized: {
    passes: ({ size }) => size !== undefined,
    pattern: { size: [{ exists: true }] },
    sql: 'EXISTS(size)',
    pubSub: 'attributes:size',
  },
  unsized: {
    passes: ({ colour, size }) => colour !== undefined && size === undefined,
    pattern: { colour: [{ exists: true }], size: [{ exists: false }] },
    sql: 'colour IS NOT NULL AND size IS NULL',
    pubSub: 'attributes:colour AND NOT attributes:size',
  },
  either: {
    passes: ({ colour, size }) => colour === 'red' || size === 'xl',
    pattern: { $or: [{ colour: ['red'] }, { size: ['xl'] }] },
    sql: "size = 'xl' OR colour = 'red'",
    pubSub: 'attributes.size = "xl" OR attributes.colour = "red"',
    headers: { 'x-match': 'any', colour: 'red', size: 'xl' },
  },
  both: {
    passes: ({ colour, size }) => colour === 'red' && size === 'xl',
    pattern: { colour: ['red'], size: ['xl'] },
    sql: "size = 'xl' AND colour = 'red'",
    pubSub: 'attributes.size = "xl" AND attributes.colour = "red"',
    headers: { 'x-match': 'all', colour: 'red', size: 'xl' },
  },
  large: {
    passes: ({ total = NaN }) => total > 100,
    pattern: { total: [{ numeric: ['>', 100] }] },
    sql: 'total > 100',
  },
  small: {
    passes: ({ total = NaN }) => total < 100,
    pattern: { total: [{ numeric: ['<', 100] }] },
    sql: 'total < 100',
  },
  range: {
    passes: ({ total = NaN }) => total >= 7 && total <= 100,
    pattern: { total: [{ numeric: ['>=', 7, '<=', 100] }] },
    sql: 'total >= 7 AND total <= 100',
  },
};

/** The filters of a language, and as many times none. */
export function filtersIn(language: keyof Spellings): (Filter | undefined)[] {
  return (Object.keys(FILTERS) as Filter[]).flatMap((name) =>
    FILTERS[name][language] ? [name, undefined] : [],
  );
}

/** The fields of a body that is a JSON object. */
export function parseBody({ body }: Message): Fields & { readonly n?: string } {
  try {
    return { ...JSON.parse(body ?? '') };
  } catch {
    return {};
  }
}
