import * as v from 'valibot';

/** What is wrong with a value, and where in it. */
export interface ShapeProblem {
  readonly path: readonly (string | number)[];
  /** Goes on after the name of the place: `must be text, not a list`. Holds no text of the value, which may be a secret. */
  readonly text: string;
}

export type ShapeRead<T> =
  | { readonly value: T }
  | { readonly problems: readonly [ShapeProblem, ...ShapeProblem[]] };

/** A value in its shape, with defaults filled in, or everything that is wrong with it: one problem a place. */
export function readShape<S extends v.GenericSchema>(shape: S, value: unknown): ShapeRead<v.InferOutput<S>> {
  const read = v.safeParse(shape, value, { abortPipeEarly: true, message: describeIssue });
  if (read.success) return { value: read.output };
  const [first, ...others] = read.issues;
  return { problems: [problemOf(first), ...others.map(problemOf)] };
}

function problemOf(issue: v.BaseIssue<unknown>): ShapeProblem {
  const path = (issue.path ?? []).map(({ key }) => key as string | number);
  // A name that is too much is a problem of the structure that it is in.
  return { path: isUnknownName(issue) ? path.slice(0, -1) : path, text: issue.message };
}

/** The validator found a name in a structure that has no such field. */
export function isUnknownName({ type, expected }: v.BaseIssue<unknown>): boolean {
  return type === 'strict_object' && expected === 'never';
}

/** What the schema has no text of its own for. The validator's texts would quote the value. */
function describeIssue({ kind, type, path, requirement, input }: v.BaseIssue<unknown>): string {
  if (kind === 'schema')
    return path?.at(-1)?.origin === 'key' ? 'is missing' : `must be ${wordOf(type)}, not ${kindOf(input)}`;
  return CHECKS[type]?.(requirement, input) ?? 'is not valid';
}

/** A plain object, as JSON and YAML have it. */
export function isTable(value: unknown): value is Table {
  if (typeof value !== 'object' || value === null) return false;
  const kind: unknown = Object.getPrototypeOf(value);
  return kind === Object.prototype || kind === null;
}

export type Table = Readonly<Record<string, unknown>>;

const WORDS: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  boolean: 'true or false',
  array: 'a list',
};

function wordOf(type: string): string {
  return WORDS[type] ?? 'a structure';
}

function kindOf(value: unknown): string {
  if (value === undefined) return 'nothing';
  if (value === null || typeof value === 'boolean') return String(value);
  if (Array.isArray(value)) return 'a list';
  if (typeof value !== 'object') return WORDS[typeof value] ?? `a ${typeof value}`;
  return isTable(value) ? 'a structure' : `a ${value.constructor.name}`;
}

const CHECKS: Readonly<Record<string, (requirement: unknown, input: unknown) => string>> = {
  safe_integer: (_, input) => `must be a whole number, not ${String(input)}`,
  finite: () => 'must be a finite number',
  min_value: (least, input) => `must be at least ${String(least)}, not ${String(input)}`,
  max_value: (most, input) => `must be at most ${String(most)}, not ${String(input)}`,
  non_empty: () => 'must not be empty',
  max_length: (most) => `must not be longer than ${String(most)}`,
};
