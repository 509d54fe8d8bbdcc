import { textOfPath, type Path, type Problem } from '../../input/files/problem.ts';
import { chooseValue, type NamedValue } from './rival-names.ts';
import type { Setting } from './setting.ts';

/** Where values come from; the first source that has a value wins. */
export interface Source {
  readonly name: SourceName;
  /** The raw value, or undefined when this source says nothing. */
  valueOf(setting: Setting): unknown;
  /** How the setting is called there, for error messages; `path`: a place in its value. */
  nameOf(setting: Setting, path?: Path): string;
  /** Problems that the source itself finds in the setting's value, such as a variable that is not set. */
  problemsOf?(setting: Setting): readonly Problem[];
  /** The setting's value under each name that has one. Absent if the source has one name for each setting. */
  namedValuesOf?(setting: Setting): readonly NamedValue[];
  /** Errors that concern no single setting: bad syntax, unknown keys. */
  readonly problems: readonly string[];
}

export type SourceName =
  | 'flag'
  | 'environment'
  | 'file'
  | 'import'
  | 'strict mode'
  | 'dev profile'
  | 'default';

/** A flag that stands for a value of a setting, as `--strict` does. */
export interface Shorthand {
  readonly flag: string;
  readonly value: unknown;
}

/** Values given on the command line, by setting key. */
export function flagSource(
  values: ReadonlyMap<string, unknown>,
  shorthands: ReadonlyMap<string, Shorthand> = new Map(),
): Source {
  return sourceWithNames(
    'flag',
    ({ key, flag }) =>
      [{ flag, value: values.get(key) }, shorthands.get(key)].flatMap((one) =>
        one?.value === undefined ? [] : namedValue(one.flag, one.value),
      ),
    ({ flag }) => flag,
  );
}

export function namedValue(name: string, value: unknown): NamedValue {
  return { value, nameOf: (path = []) => name + textOfPath(path) };
}

/** A source in which a setting can have several names. `usualNameOf` is for a setting that it does not have. */
export function sourceWithNames(
  name: SourceName,
  namedValuesOf: (setting: Setting) => readonly NamedValue[],
  usualNameOf: (setting: Setting) => string,
): Source {
  const chosen = (setting: Setting): NamedValue | undefined => chooseValue(setting, namedValuesOf(setting));
  return {
    name,
    namedValuesOf,
    valueOf: (setting) => chosen(setting)?.value,
    nameOf: (setting, path = []) => chosen(setting)?.nameOf(path) ?? usualNameOf(setting) + textOfPath(path),
    problemsOf: (setting) => chosen(setting)?.problems ?? [],
    problems: [],
  };
}

/** Values a program gives, by setting key. */
export function valuesSource(name: SourceName, values: ReadonlyMap<string, unknown>): Source {
  return {
    name,
    valueOf: (setting) => values.get(setting.key),
    nameOf: (setting, path = []) => setting.key + textOfPath(path),
    problems: [],
  };
}

/** Kubernetes sets `API_PORT=tcp://10.0.0.1:80` in every pod when the namespace has a Service named `api`. */
export function isServiceLink(name: string, value: string): boolean {
  return name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\/\S+:\d+$/.test(value);
}

/** Environment variables. Empty ones, as Compose files write them, and Kubernetes service links count as not set. */
export function environmentSource(environment: Readonly<Record<string, string | undefined>>): Source {
  return sourceWithNames(
    'environment',
    (setting) =>
      [setting.environment, ...setting.otherEnvironments].flatMap((name) => {
        const value = environment[name] ?? '';
        return value === '' || isServiceLink(name, value) ? [] : namedValue(name, value);
      }),
    (setting) => setting.environment,
  );
}
