import type * as v from 'valibot';
import {
  longIntegerAt,
  stringifyMember,
  withLongIntegers,
  keepNumberText,
  NUMBER_TEXT,
} from '../../base/exact-json.ts';
import { isTable, readShape, type Table } from '../schemas/read.ts';
import { formOf, plainNamesOf, type ChoiceForm, type Form, type ListForm, type MapForm } from './form.ts';
import type { Path, Problem } from './problem.ts';
import { asBoolean, asNumber, asText, asUntyped, Unquoted } from './scalars.ts';
import { closestName, didYouMean, folded, likelyName } from './suggest.ts';

/** Levels of nesting that are converted; anything deeper is passed on as it is. */
const DEPTH_MAX = 64;

export interface Conformed<T> {
  /** Undefined when one of the problems is an error. */
  readonly value: T | undefined;
  readonly problems: readonly Problem[];
}

/**
 * Reads a value as a person wrote it and checks it against the schema. With `isSecret`, messages quote no key of the value,
 * because a stray comma turns part of a password into a key.
 */
export function readWritten<S extends v.GenericSchema>(
  schema: S,
  written: unknown,
  isSecret = false,
): Conformed<v.InferOutput<S>> {
  const { value, problems } = conform(formOf(schema), written, isSecret);
  const errors = problems.filter(({ isWarning }) => isWarning !== true);
  const read = readShape(schema, value);
  if ('value' in read) return { value: errors.length === 0 ? read.value : undefined, problems };
  const reported = new Set(errors.map(({ path }) => JSON.stringify(path)));
  const others = read.problems.filter(({ path }) => !reported.has(JSON.stringify(path)));
  return { value: undefined, problems: [...problems, ...others] };
}

/**
 * Converts each part of a value to the type that its form asks for, and reports misspelt keys and choices. A part that cannot be
 * converted is left as it is, for the caller's validation to refuse.
 */
export function conform(form: Form, written: unknown, isSecret = false): Conformed<unknown> {
  const conversion = new Conversion(isSecret);
  return { value: conversion.of(form, written, []), problems: conversion.problems };
}

/** A key that may be shown: `password:hunter2`, written without the space, is a key too. */
export function printableKey(key: string): string {
  return key.replace(/([:= ]).+/s, '$1…');
}

class Conversion {
  readonly problems: Problem[] = [];
  readonly #isSecret: boolean;

  constructor(isSecret: boolean) {
    this.#isSecret = isSecret;
  }

  of(form: Form, value: unknown, path: Path): unknown {
    if (value === undefined || value === null || path.length > DEPTH_MAX) return value;
    return this.#converted(form, value, path) ?? this.#untyped(value, path);
  }

  /** Undefined: the value does not have this form. */
  #converted(form: Form, value: unknown, path: Path): unknown {
    if (typeof form === 'object') {
      if ('choices' in form) return this.#choice(form, value, path);
      return 'items' in form ? this.#list(form, value, path) : this.#map(form, value, path);
    }
    switch (form) {
      case 'text':
        return asText(value);
      case 'comma-list': {
        const items = (Array.isArray(value) ? value : [value]).map(asText);
        return items.includes(undefined) ? undefined : items.join(',');
      }
      case 'number':
        return asNumber(value);
      case 'boolean':
        return asBoolean(value);
      case 'any':
        return undefined;
    }
  }

  #untyped(value: unknown, path: Path): unknown {
    if (value instanceof Unquoted) return asUntyped(value);
    const copy =
      this.#list({ items: 'any' }, value, path) ?? this.#map({ fields: {}, others: 'any' }, value, path);
    if (copy === undefined) return value;
    for (const [key, item] of Object.entries(value as Table)) {
      const text = item instanceof Unquoted ? item[NUMBER_TEXT] : undefined;
      if (text !== undefined) keepNumberText(copy, key, text);
      else if (typeof item === 'number' && Math.abs(item) > Number.MAX_SAFE_INTEGER && Number.isFinite(item))
        keepNumberText(copy, key, stringifyMember(value as Table, key));
    }
    return withLongIntegers(copy, value as Table);
  }

  #choice({ choices, isOpen }: ChoiceForm, value: unknown, path: Path): string | undefined {
    const text = asText(value);
    if (text === undefined) return undefined;
    const choice = choices.find((one) => folded(one) === folded(text));
    if (choice !== undefined) return choice;
    const meant = isOpen === true ? closestName(text, choices) : likelyName(text, choices);
    if (meant !== undefined)
      this.problems.push({ path, text: `must be one of ${choices.join(', ')}${didYouMean(meant)}` });
    return undefined;
  }

  #list(form: ListForm, value: unknown, path: Path): unknown[] | undefined {
    const isOneName = plainNamesOf(form) !== undefined && asText(value) !== undefined;
    const items: unknown = isOneName ? [value] : value;
    if (!Array.isArray(items)) return undefined;
    return items.map((item, index) => this.of(form.items, item, [...path, index]));
  }

  #map(form: MapForm, value: unknown, path: Path): Table | undefined {
    const name = asText(value);
    const table = name === undefined ? value : form.fromName?.(name);
    if (!isTable(table)) return undefined;
    const entries: [string, unknown][] = [];
    for (const [key, item] of Object.entries(table)) {
      const field = fieldOf(form, key);
      const itemForm = field === undefined ? form.others : form.fields[field];
      if (field === undefined) this.#otherKey(form, key, path);
      // A field without a value counts as not set.
      if (itemForm === undefined || (item === null && form.others === undefined)) continue;
      const isEmptyText = item === null && field === undefined && itemForm === 'text';
      entries.push([field ?? key, isEmptyText ? '' : this.of(itemForm, item, [...path, key])]);
    }
    return withLongIntegersOf(form, table, Object.fromEntries(entries));
  }

  #otherKey({ fields, others, misspelt }: MapForm, key: string, above: Path): void {
    const names = Object.keys(fields);
    const meant = others === undefined ? likelyName(key, names) : closestName(key, names);
    // Where any key is allowed, one with another first letter is a name of its own: `batch` is not `x-match`.
    const isOwnName = misspelt === 'warning' && folded(key)[0] !== meant?.[0];
    if (others !== undefined && (meant === undefined || isOwnName)) return;
    const advice = meant === undefined ? `. The keys are ${names.join(', ')}` : didYouMean(meant);
    if (printableKey(key) !== key || (this.#isSecret && closestName(key, names) === undefined)) {
      const hint = 'Put a space after each colon, and put values that contain a comma in quotes';
      this.problems.push({
        path: above,
        text: `has an unknown key. ${hint}${advice}`,
        isWarning: misspelt === 'warning',
      });
    } else
      this.problems.push({
        path: [...above, key],
        text: `unknown key${advice}`,
        isWarning: misspelt === 'warning',
      });
  }
}

/** Returns `copy` with the digits of the long integers in `table`, except in the fields that are text. */
function withLongIntegersOf(form: MapForm, table: Table, copy: Table): Table {
  for (const key of Object.keys(table)) {
    const value = longIntegerAt(table, key);
    if (value !== undefined && (typeof copy[key] === 'number' || (form.fields[key] ?? form.others) === 'any'))
      keepNumberText(copy, key, String(value));
  }
  return copy;
}

function fieldOf({ fields, anyCase }: MapForm, key: string): string | undefined {
  if (Object.hasOwn(fields, key)) return key;
  return anyCase === true ? Object.keys(fields).find((name) => folded(name) === folded(key)) : undefined;
}
