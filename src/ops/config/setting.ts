import type * as v from 'valibot';
import { formOf } from '../../input/files/form.ts';
import { partsOf, type Part } from '../../input/schemas/parts.ts';
import { readShape } from '../../input/schemas/read.ts';
import type { DevVariable, SettingNotes } from '../../input/schemas/settings.ts';

/** How a setting's value is written as text in an environment variable or a flag. */
export type SettingKind = 'number' | 'boolean' | 'text' | 'choice' | 'pairs' | 'declarations';

/** One setting: a leaf of the schema with all its names. */
export interface Setting {
  /** The dotted path in the configuration object and the YAML file, such as `connectors.aws.accountId`. */
  readonly key: string;
  readonly path: readonly string[];
  /**
   * The variable, such as `CONNECTORS_AWS_ACCOUNT_ID`. It is derived from the path unless the field's notes name
   * another.
   */
  readonly environment: string;
  /** The aliases of the key and the variable, if the setting or its group has a second name. */
  readonly otherKeys: readonly string[];
  readonly otherEnvironments: readonly string[];
  /** Names that people use by mistake. They are recognised for error messages but not read. */
  readonly mistakenKeys: readonly string[];
  readonly mistakenEnvironments: readonly string[];
  /** The products that its group replaces, such as `sqs`. */
  readonly products: readonly string[];
  /** The flag, such as `--connectors-aws-account-id`. */
  readonly flag: string;
  readonly kind: SettingKind;
  /** It is text of comma-separated items. */
  readonly isCommaList: boolean;
  readonly choices: readonly string[];
  /** For the kind `pairs`: the field names that the two halves of `a=b` get in each list element. */
  readonly pairNames: readonly [string, string];
  readonly description: string;
  /** The allowed range or choices as text, or '' if there is no restriction. */
  readonly bounds: string;
  readonly defaultValue: unknown;
  /** The default in the `dev` profile, or undefined if it equals `defaultValue`. */
  readonly devDefault: unknown;
  readonly isRelaxedInDev: boolean;
  /** The default on a broker with logins, or undefined if it equals `defaultValue`. */
  readonly loginDefault: unknown;
  /** The default on a broker that listens only on loopback, or undefined if it equals `defaultValue`. */
  readonly loopbackDefault: unknown;
  /** The default in strict mode, or undefined if strict mode leaves the setting alone. */
  readonly strictDefault: unknown;
  readonly strictPoints: readonly string[];
  readonly presets: SettingNotes['presets'];
  readonly devVariable: DevVariable | undefined;
  /** Its value is never shown. */
  readonly secret: boolean;
  readonly field: v.GenericSchema;
}

/** Walking a schema takes milliseconds, which adds up in a process that starts many brokers. */
const settingsBySchema = new WeakMap<Group, readonly Setting[]>();

/** All settings of a schema of nested objects, in the order they are written. */
export function settingsOf(schema: Group): readonly Setting[] {
  return settingsBySchema.getOrInsertComputed(schema, () =>
    leavesOf(schema.entries, [], { also: [], mistaken: [] }),
  );
}

/** Whether the setting's value is a list of entries, such as queues or users. */
export function isList({ kind }: Setting): boolean {
  return kind === 'declarations' || kind === 'pairs';
}

/** A setting's default as it would be written, '' when there is none. */
export function textOfDefault(setting: Setting, defaultValue = setting.defaultValue): string {
  if (typeof defaultValue === 'string') return defaultValue;
  return typeof defaultValue === 'number' || typeof defaultValue === 'boolean' ? String(defaultValue) : '';
}

/** Masks the credentials and query strings of URLs in a text: `https://user:password@…`, `https://…?token=…`. */
export function withoutPasswords(text: string): string {
  return text
    .replace(/([a-z][a-z0-9+.-]*:\/\/)[^\s/?"'@,]+@/gi, '$1********@')
    .replace(/([a-z][a-z0-9+.-]*:\/\/[^\s?"']*\?)[^\s"']+/gi, '$1********');
}

/** A schema of nested objects. */
export type Group = v.ObjectSchema<v.ObjectEntries, undefined>;

type Path = readonly string[];

/** Other paths of a group or a setting: its aliases, and the paths that people use by mistake. */
interface Places {
  readonly also: readonly Path[];
  readonly mistaken: readonly Path[];
  readonly products?: readonly string[] | undefined;
}

function leavesOf(entries: v.ObjectEntries, above: Path, places: Places): Setting[] {
  return Object.entries(entries).flatMap(([name, field]) => {
    const parts = partsOf(field);
    const path = [...above, name];
    const notes = notesOf(parts);
    const below = (paths: readonly Path[], own: string | undefined): Path[] => [
      ...paths.map((other) => [...other, name]),
      ...(own === undefined ? [] : [own.split('.')]),
    ];
    const others = {
      also: below(places.also, notes.alsoAt),
      mistaken: below(places.mistaken, notes.mistakenAt),
      products: notes.products ?? places.products,
    };
    const group = parts.find(({ type }) => type === 'object')?.entries;
    return group === undefined ? [settingOf(field, path, others)] : leavesOf(group, path, others);
  });
}

function wordsOf(path: Path): string {
  return path.map((name) => name.replace(/([a-z0-9])([A-Z])/g, '$1_$2')).join('_');
}

function settingOf(field: v.GenericSchema, path: Path, { also, mistaken, products = [] }: Places): Setting {
  const parts = partsOf(field);
  const notes = notesOf(parts);
  const words = wordsOf(path);
  const fallback = readShape(field, undefined);
  const choices = parts.find(({ type }) => type === 'picklist')?.options ?? [];
  return {
    key: path.join('.'),
    path,
    environment: notes.environment ?? words.toUpperCase(),
    otherKeys: also.map((other) => other.join('.')),
    otherEnvironments: also.map((other) => wordsOf(other).toUpperCase()),
    mistakenKeys: mistaken.map((other) => other.join('.')),
    mistakenEnvironments: mistaken.map((other) => wordsOf(other).toUpperCase()),
    products,
    flag: `--${words.toLowerCase().replaceAll('_', '-')}`,
    // Declarations are a list of objects, written as JSON in a variable or flag.
    kind: notes.declarations === true ? 'declarations' : kindOf(parts),
    isCommaList: notes.declarations !== true && formOf(field) === 'comma-list',
    choices: choices.map(String),
    pairNames: pairNamesOf(parts),
    description: parts.findLast(({ type }) => type === 'description')?.description ?? '',
    bounds: choices.length > 0 ? choices.join(' | ') : boundsOf(parts),
    defaultValue: 'value' in fallback ? fallback.value : undefined,
    devDefault: notes.devDefault,
    isRelaxedInDev: notes.isRelaxedInDev === true,
    loginDefault: notes.loginDefault,
    loopbackDefault: notes.loopbackDefault,
    strictDefault: notes.strictDefault,
    strictPoints: notes.strictPoints ?? [],
    presets: notes.presets,
    devVariable: notes.devVariable,
    secret: notes.secret === true,
    field,
  };
}

function notesOf(parts: readonly Part[]): SettingNotes {
  return Object.assign({}, ...parts.map(({ metadata }) => metadata)) as SettingNotes;
}

const KINDS: Readonly<Record<string, SettingKind>> = {
  number: 'number',
  boolean: 'boolean',
  picklist: 'choice',
  array: 'pairs',
};

function kindOf(parts: readonly Part[]): SettingKind {
  return parts.map(({ type }) => KINDS[type]).find((kind) => kind !== undefined) ?? 'text';
}

function pairNamesOf(parts: readonly Part[]): readonly [string, string] {
  const item = parts.find(({ type }) => type === 'array')?.item;
  const entries = item === undefined ? undefined : partsOf(item).find((part) => part.entries)?.entries;
  const [first = 'name', second = 'value'] = Object.keys(entries ?? {});
  return [first, second];
}

function boundsOf(parts: readonly Part[]): string {
  const bound = (type: string): number | undefined => {
    const { requirement } = parts.find((part) => part.type === type) ?? {};
    // A maximum of MAX_SAFE_INTEGER means that there is no limit.
    return typeof requirement === 'number' && requirement < Number.MAX_SAFE_INTEGER ? requirement : undefined;
  };
  const low = bound('min_value');
  const high = bound('max_value');
  if (low !== undefined && high !== undefined) return `${low}–${high}`;
  if (low !== undefined) return `≥ ${low}`;
  return high === undefined ? '' : `≤ ${high}`;
}
