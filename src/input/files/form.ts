import * as v from 'valibot';
import { partsOf, type Part } from '../schemas/parts.ts';
import type { Table } from '../schemas/read.ts';

/** What a field holds, as far as that decides how its written value is read. Bounds and patterns are left to the schema. */
export type Form =
  | 'text'
  | 'number'
  | 'boolean'
  /** Any type: the value stays as YAML or JSON reads it. */
  | 'any'
  /** Text of comma-separated items, which may be written as a list. */
  | 'comma-list'
  | ChoiceForm
  | ListForm
  | MapForm;

export interface ChoiceForm {
  readonly choices: readonly string[];
  /** Other values are passed on, unless they look like a misspelt choice. */
  readonly isOpen?: boolean;
}

export interface ListForm {
  readonly items: Form;
}

export interface MapForm {
  readonly fields: Readonly<Record<string, Form>>;
  /** The form of all other keys. Absent: other keys are errors. */
  readonly others?: Form;
  /** With `others`: how a key is reported that looks like a misspelt field. Default: as an error. */
  readonly misspelt?: 'warning';
  /** Fields may be written in any letter case, and with underscores. */
  readonly anyCase?: boolean;
  /** The map that a plain name stands for. */
  readonly fromName?: (name: string) => Table;
}

/** What a schema says about its written form beyond its types. */
interface FormNotes {
  readonly form?: Form;
  readonly map?: Partial<MapForm>;
  readonly tableOf?: Part;
}

/** Gives a schema a form other than the one that follows from its types. */
export function writtenAs<S extends v.GenericSchema>(schema: S, form: Form) {
  return v.pipe(schema, v.metadata({ form }));
}

/** Adds to the form of a schema for a map. */
export function writtenWith<S extends v.GenericSchema>(schema: S, map: Partial<MapForm>) {
  return v.pipe(schema, v.metadata({ map }));
}

/** For `writtenWith`: the entry `orders` stands for `{ name: orders }`. */
export const PLAIN_NAME: Partial<MapForm> = { fromName: (name) => ({ name }) };

/** Lets a structure that needs only a name be written as that name. */
export function orPlainName<S extends v.GenericSchema>(schema: S) {
  const { entries = {} } = partsOf(schema).find((part) => part.entries !== undefined) ?? {};
  const required = Object.entries(entries).filter(
    ([, field]) => !partsOf(field).some(({ type }) => type === 'optional'),
  );
  return required.length === 1 && required[0]?.[0] === 'name' ? writtenWith(schema, PLAIN_NAME) : schema;
}

export function formOf(schema: Part): Form {
  const parts = partsOf(schema);
  const notes = Object.assign({}, ...parts.map(({ metadata }) => metadata)) as FormNotes;
  if (notes.form !== undefined) return notes.form;
  if (notes.tableOf !== undefined) return { fields: {}, others: formOf(notes.tableOf), ...notes.map };
  for (const { type, entries, item, options = [] } of parts) {
    if (type === 'string' || type === 'literal') return 'text';
    if (type === 'number' || type === 'boolean') return type;
    if (type === 'picklist') return { choices: options.map(String) };
    if (type === 'union' && options.every((option) => formOf(option as Part) === 'text')) return 'text';
    if (item !== undefined) return { items: formOf(item) };
    if (entries === undefined) continue;
    const fields = Object.fromEntries(Object.entries(entries).map(([name, field]) => [name, formOf(field)]));
    return { fields, ...(type !== 'strict_object' && { others: 'any' }), ...notes.map };
  }
  return 'any';
}

/** The function that turns a plain name into an entry of this list, if its entries may be written that way. */
export function plainNamesOf(form: Form): MapForm['fromName'] {
  if (typeof form !== 'object' || !('items' in form)) return undefined;
  return typeof form.items === 'object' && 'fields' in form.items ? form.items.fromName : undefined;
}
