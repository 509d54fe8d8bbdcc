import type { Field, Kind } from '../api/types.js';
import { isRecord, textOf } from '../lib/json.js';
import { presentationOf } from '../lib/protocols.js';
import { pairsToObject, type PairList } from '../ui/inputs.js';

export type FormValue = string | PairList;
/** The fields that the user has changed, by `keyOf`. */
export type Changes = Readonly<Record<string, FormValue>>;

export function keyOf({ path }: Field): string {
  return path.join('.');
}

/** A setting's name in its protocol. Attributes and arguments go by their own names. */
export function labelOf(key: string): string {
  return key.replace(/^(attributes|arguments)\./, '');
}

/** A field's value in a definition, as its control shows it. */
export function formValueOf(field: Field, definition: unknown): FormValue {
  const value = field.path.reduce((outer, key) => (isRecord(outer) ? outer[key] : undefined), definition);
  if (field.type !== 'map') return textOf(value);
  return Object.entries(isRecord(value) ? value : {}).map(([name, entry]) => [name, textOf(entry)]);
}

function requestValueOf(kind: Kind, field: Field, value: FormValue): unknown {
  if (typeof value !== 'string') return pairsToObject(value);
  if (field.path[0] === presentationOf(kind.kind)?.form?.textStructure) return value;
  if (value === '') return null;
  if (field.type === 'text' || field.type === 'choice') return value;
  if (field.type === 'number') return Number(value);
  try {
    return JSON.parse(value);
  } catch (cause) {
    throw new Error(`${keyOf(field)} is not valid JSON.`, { cause });
  }
}

/** The request that creates a resource with the changed fields, or updates them. */
export function definitionOf(kind: Kind, changes: Changes): Record<string, unknown> {
  const definition: Record<string, unknown> = {};
  for (const field of kind.fields) {
    const value = changes[keyOf(field)];
    if (value === undefined) continue;
    let parent = definition;
    for (const key of field.path.slice(0, -1)) parent = (parent[key] ??= {}) as Record<string, unknown>;
    parent[field.path.at(-1) ?? ''] = requestValueOf(kind, field, value);
  }
  for (const key of presentationOf(kind.kind)?.form?.essentialFields ?? [])
    if (changes[key] === '') definition[key.split('.', 1).join()] = null;
  return definition;
}

/** The fields of the edit form. A shorthand only sets another field, so an existing value of that field is edited in its place. */
export function editableFields({ kind, fields }: Kind, definition: unknown): readonly Field[] {
  const shorthand = presentationOf(kind)?.form?.shorthand;
  const full = fields.find((field) => keyOf(field) === shorthand?.sets);
  const editable = fields.filter(({ fixed }) => fixed !== true);
  if (full === undefined || formValueOf(full, definition) === '') return editable;
  return editable
    .filter(({ path }) => path[0] !== shorthand?.structure)
    .map((field) => (field === full ? { ...field, advanced: false } : field));
}
