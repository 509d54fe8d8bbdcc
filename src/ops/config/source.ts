import { textOfPath, type Path, type Problem } from '../../input/files/problem.js';
import type { Setting } from './setting.js';

/** Where values come from; the first source that has a value wins. */
export interface Source {
  readonly name: SourceName;
  /** The raw value, or undefined when this source says nothing. */
  valueOf(setting: Setting): unknown;
  /** How the setting is called there, for error messages; `path`: a place in its value. */
  nameOf(setting: Setting, path?: Path): string;
  /** Problems that the source itself finds in the setting's value, such as a variable that is not set. */
  problemsOf?(setting: Setting): readonly Problem[];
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

/** Values given on the command line, by setting key. */
export function flagSource(values: ReadonlyMap<string, unknown>): Source {
  return {
    name: 'flag',
    valueOf: (setting) => values.get(setting.key),
    nameOf: (setting, path = []) => setting.flag + textOfPath(path),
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
  /** The first name that is set. */
  const nameOf = (setting: Setting): string | undefined =>
    [setting.environment, ...setting.otherEnvironments].find((name) => {
      const value = environment[name] ?? '';
      return value !== '' && !isServiceLink(name, value);
    });
  return {
    name: 'environment',
    valueOf: (setting) => environment[nameOf(setting) ?? ''],
    nameOf: (setting, path = []) => (nameOf(setting) ?? setting.environment) + textOfPath(path),
    problems: [],
  };
}
