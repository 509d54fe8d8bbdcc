import * as v from 'valibot';
import { withLongIntegers, stringifyExactJson } from '../../base/exact-json.ts';
import { isTable, isUnknownName, type Table } from './read.ts';

/** Text that is not empty. */
export const filledText = v.pipe(v.string(), v.nonEmpty());

/** A list of at least one. */
export function filledList<S extends v.GenericSchema>(item: S, most: number) {
  return v.pipe(v.array(item), v.nonEmpty(), v.maxLength(most));
}

/** A whole number that a double holds exactly, both bounds included. */
export function whole(least: number, most = Number.MAX_SAFE_INTEGER) {
  return v.pipe(v.number(), v.safeInteger(), v.minValue(least), v.maxValue(most));
}

/** Text of a form; `form` says in words what it must be. */
export function textLike(pattern: RegExp, form: string) {
  return v.pipe(v.string(), v.regex(pattern, `must be ${form}`));
}

export function oneOf<const Options extends readonly string[]>(options: Options) {
  return v.picklist(options, `must be one of ${options.join(', ')}`);
}

/** The address of a web server. Space around it is taken away. */
export const httpUrl = v.pipe(
  v.string(),
  v.trim(),
  v.check(
    (text) => /^https?:\/\/[^\t\n\r]+$/i.test(text) && URL.canParse(text),
    'must be an http or https URL',
  ),
);

/** A structure with these fields and no others. Lists and what else JavaScript calls an object are none. */
export function structure<Entries extends v.ObjectEntries>(entries: Entries) {
  return v.pipe(
    table,
    v.strictObject(entries, (issue) => {
      if (!isUnknownName(issue)) return 'is missing';
      // The validator stops at the first.
      const given = Object.keys(issue.path?.[0].input as object);
      const names = given.filter((name) => !Object.hasOwn(entries, name)).map((name) => `"${name}"`);
      return `${names.join(', ')} ${names.length === 1 ? 'is' : 'are'} not among ${Object.keys(entries).join(', ')}`;
    }),
  );
}

/** A structure with these fields, and others of which each is of one shape. */
export function openStructure<Entries extends v.ObjectEntries, Rest extends v.GenericSchema>(
  entries: Entries,
  rest: Rest,
) {
  return v.pipe(
    table,
    v.check(
      (value) => !DROPPED.some((name) => Object.hasOwn(value, name)),
      `must have no field named ${DROPPED.join(', ')}`,
    ),
    v.objectWithRest(entries, rest),
  );
}

/** Names that the validator takes out of such a structure without a word. */
const DROPPED = ['__proto__', 'prototype', 'constructor'];

/** JSON that is given as text or as a map, as text. The map is not copied first, so that its numbers keep every digit. */
export function jsonAsText(message: string) {
  return v.pipe(
    v.union([v.string(), table], message),
    v.transform((value) => (typeof value === 'string' ? value : stringifyExactJson(value))),
  );
}

/** Values under names of the writer's choice. */
export function tableOf<T>(value: v.GenericSchema<unknown, T>) {
  return v.pipe(
    table,
    // The validator's own takes lists for tables, and drops names such as `constructor` without a word.
    v.rawTransform<Table, Record<string, T>>(({ dataset, config, addIssue }) => {
      const entries: [string, T][] = [];
      for (const [key, given] of Object.entries(dataset.value)) {
        const read = v.safeParse(value, given, config as v.Config<v.BaseIssue<unknown>>);
        if (read.success) entries.push([key, read.output]);
        for (const { message, path = [] } of read.issues ?? []) {
          const place = { type: 'object', origin: 'value', input: dataset.value, key, value: given } as const;
          addIssue({ message, path: [place, ...path] });
        }
      }
      return withLongIntegers(Object.fromEntries(entries), dataset.value);
    }),
    // Lets the file reader see the type of the values.
    v.metadata({ tableOf: value }),
  );
}

const table = v.custom<Table>(isTable);
