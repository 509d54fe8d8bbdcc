import type { Field, Kind } from '../api/types.ts';
import { isRecord, parseKeepingNumbers, formatValue } from '../lib/json.ts';
import { presentationOf } from '../lib/protocols.ts';
import { pairsToObject, type PairList } from '../ui/inputs.tsx';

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
  if (field.type !== 'map') return formatValue(value);
  return Object.entries(isRecord(value) ? value : {}).map(([name, entry]) => [name, formatValue(entry)]);
}

/** `null` returns a field to its default, and removes an entry of a map. */
function requestValueOf(kind: Kind, field: Field, value: FormValue, original: FormValue): unknown {
  if (typeof value !== 'string') {
    const before = typeof original === 'string' ? [] : original;
    return { ...Object.fromEntries(before.map(([name]) => [name, null])), ...pairsToObject(value) };
  }
  if (value === '') return null;
  if (field.path[0] === presentationOf(kind.kind)?.form?.textStructure) return value;
  if (field.type === 'text' || field.type === 'choice') return value;
  if (field.type === 'number') return Number(value);
  try {
    return parseKeepingNumbers(value);
  } catch (cause) {
    throw new Error(`${keyOf(field)} is not valid JSON.`, { cause });
  }
}

/** The request that creates a resource with the changed fields, or updates them in its `current` definition. */
export function definitionOf(kind: Kind, changes: Changes, current: unknown): Record<string, unknown> {
  const definition: Record<string, unknown> = {};
  for (const field of kind.fields) {
    const value = changes[keyOf(field)];
    const original = formValueOf(field, current);
    if (value === undefined || value === original) continue;
    let parent = definition;
    for (const key of field.path.slice(0, -1)) parent = (parent[key] ??= {}) as Record<string, unknown>;
    parent[field.path.at(-1) ?? ''] = requestValueOf(kind, field, value, original);
  }
  return definition;
}

/** The fields of a form. A shorthand only sets another field, which is offered in its place. */
export function formFieldsOf({ kind, fields }: Kind): readonly Field[] {
  const shorthand = presentationOf(kind)?.form?.shorthand;
  return fields.filter(({ path }) => path[0] !== shorthand?.structure);
}

/** The members of a field that has `parts`. Undefined if its text is not a JSON object. */
export function membersOf(text: string): Record<string, unknown> | undefined {
  try {
    const parsed: unknown = JSON.parse(text === '' ? '{}' : text);
    return isRecord(parsed) ? parsed : undefined;
  } catch {
    return undefined;
  }
}

/** The text of a field that has `parts`, after one of them has changed. Choosing the first gives the others their defaults. */
export function withPart({ parts = [] }: Field, text: string, part: Field, value: string): string {
  if (part === parts[0] && value === '') return '';
  const defaults = text === '' ? Object.fromEntries(parts.map((one) => [keyOf(one), one.default])) : {};
  const member = value === '' ? undefined : part.type === 'number' ? Number(value) : value;
  return JSON.stringify({ ...defaults, ...membersOf(text), [keyOf(part)]: member });
}
