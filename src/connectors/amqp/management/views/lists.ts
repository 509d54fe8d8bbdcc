import { sorted as sortedInSteps } from '../../../../base/sort-in-steps.ts';
import type { Steps } from '../../../../base/slices.ts';
import { BoundedRegex, listBudget } from '../../../../base/regex/bounded-regex.ts';
import { StepLimitError } from '../../../../base/step-budget.ts';
import { HttpError, badRequest } from '../http-error.ts';
import type { Json } from '../../model/clients.ts';

const PAGE_SIZE_DEFAULT = 100;
const PAGE_SIZE_MAX = 500;
const ITEMS_PER_STEP = 100;
const COLUMN_PARTS_MAX = 200;
/** The maximum length of a client's regular expression, which has to be compiled. */
const EXPRESSION_CHARS_MAX = 200;

/** The default sort columns. They also break ties when the client chooses a column. */
const ORDER = ['vhost', 'name'];
const ORDER_OF_BINDINGS = [
  'vhost',
  'source',
  'destination_type',
  'destination',
  'routing_key',
  'properties_key',
];
const ORDER_OF_PERMISSIONS = ['vhost', 'user', 'exchange'];

interface Named {
  readonly name?: unknown;
}

/** An item, or, as in RabbitMQ, an empty list where it has none of the columns. */
type Row = Json | readonly never[];

/** A list as the body of a response. It is built and written in steps, because its length is up to the clients. */
export class Listing {
  readonly #steps: Steps<unknown>;

  constructor(steps: Steps<unknown>) {
    this.#steps = steps;
  }

  /** Throws HttpError for an invalid query. */
  *toJsonText(): Steps<string> {
    const body = yield* this.#steps;
    if (!Array.isArray(body)) return JSON.stringify(body);
    return `[${(yield* mapped(body, (row) => JSON.stringify(row))).join(',')}]`;
  }
}

/**
 * Applies the query's `sort`, `sort_reverse` and `columns` to a list. As in RabbitMQ, most lists
 * have no pagination.
 */
export function listed(items: readonly Json[], query: URLSearchParams): Listing {
  return new Listing(sortedRows(items, query, ORDER));
}

export function listedBindings(items: readonly Json[], query: URLSearchParams): Listing {
  return new Listing(sortedRows(items, query, ORDER_OF_BINDINGS));
}

export function listedPermissions(items: readonly Json[], query: URLSearchParams): Listing {
  return new Listing(sortedRows(items, query, ORDER_OF_PERMISSIONS));
}

/**
 * Like `listed`, with pagination. With `page`, it filters by `name` (and `use_regex`) and returns
 * one page of `page_size` items.
 */
export function paged(items: readonly Json[], query: URLSearchParams): Listing {
  return new Listing(pageOfUnsorted(items, (item) => item, query));
}

/**
 * Like `paged`, for resources that are already sorted by virtual host and name. Unless another
 * order is requested, only one page of views is built.
 */
export function pagedResources<T extends Named>(
  sorted: readonly T[],
  view: (resource: T) => Json,
  query: URLSearchParams,
): Listing {
  if (!['', 'vhost'].includes(query.get('sort') ?? ''))
    return new Listing(pageOfUnsorted(sorted, view, query));
  return new Listing(
    pageOfSorted(query.get('sort_reverse') === 'true' ? [...sorted].reverse() : sorted, view, query),
  );
}

function* mapped<T, U>(items: readonly T[], map: (item: T) => U): Steps<U[]> {
  const results: U[] = [];
  for (const item of items) if (results.push(map(item)) % ITEMS_PER_STEP === 0) yield;
  return results;
}

function* sortedRows(
  items: readonly Json[],
  query: URLSearchParams,
  order: readonly string[],
): Steps<unknown> {
  return yield* columnsOf(yield* sort(items, query, order), query);
}

function* pageOfUnsorted<T>(
  items: readonly T[],
  view: (item: T) => Json,
  query: URLSearchParams,
): Steps<unknown> {
  return yield* pageOfSorted(yield* sort(yield* mapped(items, view), query, ORDER), (item) => item, query);
}

function* pageOfSorted<T extends Named>(
  sorted: readonly T[],
  view: (item: T) => Json,
  query: URLSearchParams,
): Steps<unknown> {
  const page = pageOf(query);
  if (page === undefined) return yield* columnsOf(yield* mapped(sorted, view), query);
  const { number, size } = page;
  const filtered = filter(sorted, query);
  const before = (number - 1) * size;
  if (before > filtered.length) {
    const text = `Page out of range, page: ${number} page size: ${size}, len: ${filtered.length}`;
    throw new HttpError(400, 'page_out_of_range', text);
  }
  const cut = filtered.slice(before, before + size);
  return {
    filtered_count: filtered.length,
    item_count: cut.length,
    items: yield* columnsOf(yield* mapped(cut, view), query),
    page: number,
    page_count: Math.ceil(filtered.length / size),
    page_size: size,
    total_count: sorted.length,
  };
}

function pageOf(query: URLSearchParams): { readonly number: number; readonly size: number } | undefined {
  const [page, pageSize] = [query.get('page'), query.get('page_size')];
  if (page === null) return undefined;
  const number = whole(page);
  const size = pageSize === null ? PAGE_SIZE_DEFAULT : whole(pageSize);
  if (number >= 1 && size >= 1 && size <= PAGE_SIZE_MAX) return { number, size };
  const text = `Invalid pagination parameters: page number ${number}, page size ${pageSize === null ? 'undefined' : size}`;
  throw new HttpError(400, 'invalid_pagination_parameters', text);
}

function whole(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw invalidPages();
  return Number(text);
}

function invalidPages(): HttpError {
  return badRequest('Pagination parameters are invalid');
}

/** Both the substring and the regular expression ignore case. */
function filter<T extends Named>(items: readonly T[], query: URLSearchParams): readonly T[] {
  const name = query.get('name') ?? '';
  if (name === '') return items;
  if (query.get('use_regex') !== 'true') {
    return items.filter((item) => String(item.name).toLowerCase().includes(name.toLowerCase()));
  }
  if (name.length > EXPRESSION_CHARS_MAX)
    throw badRequest(
      `the name filter is too long: a regular expression may have at most ${EXPRESSION_CHARS_MAX} characters`,
    );
  const expression = expressionOf(name);
  const budget = listBudget(items.length);
  try {
    return items.filter((item) => expression.testWithin(String(item.name), budget));
  } catch (caught) {
    if (!(caught instanceof StepLimitError)) throw caught;
    throw badRequest(`the name filter is too complex: ${caught.message}`);
  }
}

function expressionOf(text: string): BoundedRegex {
  try {
    return new BoundedRegex(text, 'i', 'pcre');
  } catch {
    throw invalidPages();
  }
}

function* sort(
  items: readonly Json[],
  query: URLSearchParams,
  order: readonly string[],
): Steps<readonly Json[]> {
  const by = query.get('sort') ?? '';
  const paths = [...(by === '' ? [] : [by]), ...order].map((column) => column.split('.'));
  const keyed = yield* mapped(items, (item) => ({ item, keys: paths.map((path) => at(item, path)) }));
  const ordered = yield* sortedInSteps(keyed, (a, b) => compareKeys(a.keys, b.keys), ITEMS_PER_STEP);
  const sorted = ordered.map(({ item }) => item);
  return query.get('sort_reverse') === 'true' ? sorted.reverse() : sorted;
}

function compareKeys(a: readonly unknown[], b: readonly unknown[]): number {
  for (let i = 0; i < a.length; i++) {
    const order = compare(a[i] ?? 0, b[i] ?? 0);
    if (order !== 0) return order;
  }
  return 0;
}

/**
 * Erlang's term order: numbers, then booleans, then texts. The caller passes 0 for a missing value.
 */
function compare(a: unknown, b: unknown): number {
  if (a === b) return 0;
  if (typeof a === 'number' && typeof b === 'number') return a - b;
  const kinds = rank(a) - rank(b);
  if (kinds !== 0) return kinds;
  return Buffer.compare(Buffer.from(String(a)), Buffer.from(String(b)));
}

function rank(value: unknown): number {
  if (typeof value === 'number') return 0;
  return typeof value === 'boolean' ? 1 : typeof value === 'object' ? 2 : 3;
}

function at(item: unknown, path: readonly string[]): unknown {
  let value = item;
  for (const part of path) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, part)) return undefined;
    value = (value as Json)[part];
  }
  return value;
}

function* columnsOf(items: readonly Json[], query: URLSearchParams): Steps<readonly Row[]> {
  const columns = query.get('columns') ?? '';
  if (columns === '') return items;
  if (columns.split(/[,.]/).length > COLUMN_PARTS_MAX) {
    throw badRequest(
      `columns may have at most ${COLUMN_PARTS_MAX} names, counting each part of a dotted path`,
    );
  }
  const paths = columns.split(',').map((column) => column.split('.'));
  return yield* mapped(items, (item) => {
    const out: Record<string, unknown> = {};
    for (const path of paths) put(out, path, at(item, path));
    return Object.keys(out).length === 0 ? [] : out;
  });
}

function put(out: Record<string, unknown>, path: readonly string[], value: unknown): void {
  if (value === undefined) return;
  let into = out;
  for (const part of path.slice(0, -1)) into = (into[part] ??= {}) as Record<string, unknown>;
  into[path.at(-1) ?? ''] = value;
}
