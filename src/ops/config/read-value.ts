import * as v from 'valibot';
import { readWritten, type Conformed } from '../../input/files/conform.ts';
import { formOf, plainNamesOf } from '../../input/files/form.ts';
import { tryJson, withoutJsonComments } from '../../input/files/json.ts';
import type { Problem } from '../../input/files/problem.ts';
import { asText } from '../../input/files/scalars.ts';
import { didYouMean, likelyName } from '../../input/files/suggest.ts';
import { partsOf } from '../../input/schemas/parts.ts';
import { withoutPasswords, type Setting } from './setting.ts';

/** Keys of the settings that count bytes. */
const COUNTS_BYTES = /Bytes|bodyLimit$|max(Frame|Message|Queue)Size$/;

/** Converts and checks the value that a source has for one setting. Undefined gives the default. */
export function readValue(setting: Setting, raw: unknown): Conformed<unknown> {
  const text = asText(raw);
  const written = text === undefined ? raw : fromText(setting, text, raw);
  if (written === undefined && raw !== undefined) return wrongKind(setting, raw);
  const read = readWritten(setting.field, written, setting.secret);
  if (read.value !== undefined || read.problems.length === 0 || setting.kind === 'declarations') return read;
  if (setting.kind === 'pairs' && text === undefined) return read;
  const why = read.problems.map(inWords).join('; ');
  if (raw === undefined) return failure(`is required (${why})`);
  if (setting.kind !== 'text' && setting.kind !== 'pairs') return wrongKind(setting, raw);
  return failure(
    setting.secret
      ? `${why} (the given value is secret and not shown)`
      : `${why} (got ${shown(setting, raw)})`,
  );
}

/** The entries of a list, as they were written and after their check. */
interface Entries {
  readonly written: readonly unknown[];
  readonly checked: readonly unknown[];
}

/**
 * Reads one of the lists that together form a setting's value, so it leaves out the rules for the whole list. Undefined if `raw` is no
 * list or has an invalid entry, which `readValue` explains.
 */
export function readEntries(setting: Setting, raw: unknown): Entries | undefined {
  const item = partsOf(setting.field).find(({ type }) => type === 'array')?.item as
    | v.GenericSchema
    | undefined;
  if (item === undefined) throw new Error(`${setting.key} is not a list`);
  const written = writtenEntries(setting, raw);
  if (written === undefined) return undefined;
  const checked = readWritten(v.array(item), written, setting.secret).value;
  return checked && { written, checked };
}

/** The unchecked entries of a list in any of its notations. Undefined if `raw` is no list. */
export function writtenEntries(setting: Setting, raw: unknown): readonly unknown[] | undefined {
  const text = asText(raw);
  const value = text === undefined ? raw : fromText(setting, text, raw);
  if (Array.isArray(value)) return value as readonly unknown[];
  return takesNames(setting) && asText(value) !== undefined ? [value] : undefined;
}

function failure(text: string): Conformed<unknown> {
  return { value: undefined, problems: [{ path: [], text }] };
}

function wrongKind(setting: Setting, raw: unknown): Conformed<unknown> {
  const choices = setting.kind === 'boolean' ? ['true', 'false'] : setting.choices;
  const meant = likelyName(asText(raw) ?? '', choices);
  return failure(`must be ${expectation(setting)}, not ${shown(setting, raw)}${didYouMean(meant)}`);
}

/** A problem in a list that was given as one line of text: says which entry has it. */
function inWords({ path: [entry, ...names], text }: Problem): string {
  if (entry === undefined) return text;
  return `${names.length === 0 ? '' : `${names.join('.')} of `}entry ${Number(entry) + 1} ${text}`;
}

function shown(setting: Setting, raw: unknown): string {
  if (setting.secret) return 'the given value';
  const text = asText(raw);
  // A list or a map may hold settings that were indented too far, secrets among them.
  if (text === undefined) return Array.isArray(raw) ? 'a list' : raw === null ? 'null' : 'a map';
  return withoutPasswords(JSON.stringify(text));
}

function expectation(setting: Setting): string {
  switch (setting.kind) {
    case 'number': {
      const bounds = setting.bounds === '' ? '' : ` (${setting.bounds})`;
      return `a whole number${bounds}${COUNTS_BYTES.test(setting.key) ? ' or a size such as 64KiB or 2MB' : ''}`;
    }
    case 'boolean':
      return 'true or false';
    case 'pairs':
      return `a list such as ${Array<string>(2).fill(setting.pairNames.join('=')).join(',')}`;
    case 'declarations':
      return takesNames(setting) ? 'a list, as JSON or as comma-separated names' : 'a list, as JSON';
    case 'choice':
      return `one of ${setting.choices.join(', ')}`;
    case 'text':
      return 'text';
  }
}

/** Expands the notations that fit a value on one line. Undefined: the text is in none of them. */
function fromText(setting: Setting, text: string, raw: unknown): unknown {
  if (setting.kind === 'number') return sizeOf(setting, text) ?? raw;
  if (setting.kind === 'pairs') return jsonListOf(text) ?? pairsOf(text, setting.pairNames);
  if (setting.kind !== 'declarations') return raw;
  if (takesNames(setting) && /^[^\s,[\]{}"']+(\s*,\s*[^\s,[\]{}"']+)*$/.test(text.trim()))
    return itemsOf(text);
  return tryJson(withoutJsonComments(text));
}

function takesNames({ field }: Setting): boolean {
  return plainNamesOf(formOf(field)) !== undefined;
}

function jsonListOf(text: string): unknown {
  return text.trimStart().startsWith('[') ? tryJson(text) : undefined;
}

function itemsOf(text: string): string[] {
  return text.split(',').map((item) => item.trim());
}

/** `2M`, `2MB` and `2MiB` are the same: powers of 1024. */
function sizeOf({ key }: Setting, text: string): number | undefined {
  const [, count, unit] = /^(\d+(?:\.\d+)?) ?([KMGT])I?B?$/.exec(text.trim().toUpperCase()) ?? [];
  if (unit === undefined || !COUNTS_BYTES.test(key)) return undefined;
  return Math.round(Number(count) * 1024 ** ('KMGT'.indexOf(unit) + 1));
}

/** `a=b,c=d` as objects. Each pair is split at its first equals sign. */
function pairsOf(text: string, [first, second]: readonly [string, string]): unknown {
  const pairs: unknown[] = [];
  for (const pair of itemsOf(text)) {
    const equals = pair.indexOf('=');
    if (equals < 0) return undefined;
    pairs.push({ [first]: pair.slice(0, equals), [second]: pair.slice(equals + 1) });
  }
  return pairs;
}
