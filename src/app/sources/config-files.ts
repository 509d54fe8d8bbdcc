// Finds the configuration files of a command, and merges them.
import { resolve } from 'node:path';
import type { Environment } from '../../input/files/variables.ts';
import { writtenEntries } from '../../ops/config/read-value.ts';
import { chooseValue, type NamedValue } from '../../ops/config/rival-names.ts';
import { isList, type Setting } from '../../ops/config/setting.ts';
import { sourceWithNames, type Source } from '../../ops/config/source.ts';
import { SETTINGS } from '../settings.ts';
import { joinLists } from './joined-lists.ts';

export interface ConfigPath {
  readonly path: string;
  /** The flag or variable that names the file, for messages. */
  readonly givenBy: '--config' | 'POLYMQ_CONFIG';
}

/** The file of `POLYMQ_CONFIG`, and then those of `--config`. A file that is named twice is read once, in its last position. */
export function configPaths(flags: readonly string[], environment: Environment): readonly ConfigPath[] {
  const named: readonly ConfigPath[] = [
    { path: environment['POLYMQ_CONFIG'] ?? '', givenBy: 'POLYMQ_CONFIG' },
    ...flags.map((path): ConfigPath => ({ path, givenBy: '--config' })),
  ];
  return named.filter(
    ({ path }, at) =>
      path !== '' && named.slice(at + 1).every((later) => resolve(later.path) !== resolve(path)),
  );
}

/** Several files as one source. Their lists are joined, and for any other setting the last file that has it wins. */
export function mergeFiles(files: readonly Source[]): Source {
  const valuesOf = (setting: Setting): readonly NamedValue[] => {
    const given = files.map((file) => file.namedValuesOf?.(setting) ?? []).filter(({ length }) => length > 0);
    if (given.length < 2 || !isList(setting)) return given.at(-1) ?? [];
    const lists = given.flatMap((values) => chooseValue(setting, values) ?? []);
    return [joinLists(setting, lists) ?? []].flat();
  };
  // Joining checks every entry, and a source is asked for each setting many times.
  const known = new Map<Setting, readonly NamedValue[]>();
  return {
    ...sourceWithNames(
      'file',
      (setting) => known.getOrInsertComputed(setting, valuesOf),
      ({ key }) => key,
    ),
    problems: files.flatMap(({ problems }) => problems),
  };
}

/**
 * Rewrites a message that begins with a position in a joined list, such as `triggers[7]`, so that it names the entry's file and its
 * position there. `winnerOf` gives the source whose list is in force. The entries that imports add follow those of the files.
 */
export function withFileOfEntry(message: string, winnerOf: (setting: Setting) => Source | undefined): string {
  return message.replace(/^([\w.]+)\[(\d+)\]/, (position, key: string, index: string) => {
    const setting = SETTINGS.find((one) => one.key === key);
    const source = setting && winnerOf(setting);
    if (setting === undefined || source?.name !== 'file') return position;
    const count = writtenEntries(setting, source.valueOf(setting))?.length ?? 0;
    return Number(index) < count ? source.nameOf(setting, [Number(index)]) : position;
  });
}
