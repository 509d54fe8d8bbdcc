// Reads the arguments of `polymq plan` and `apply`: configuration files, and whatever `polymq import` reads.
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { tryParseJson } from '../../../base/json.ts';
import { isTable } from '../../../input/schemas/read.ts';
import { silentLog } from '../../../base/log.ts';
import { readForeignFile } from '../../../connectors/kit/foreign-file.ts';
import { describeError } from '../../../core/errors.ts';
import { readTextFile } from '../../../input/files/read-file.ts';
import { ConfigError } from '../../../ops/config/load.ts';
import { isList } from '../../../ops/config/setting.ts';
import { strictPointProblems } from '../../../ops/config/test-api.ts';
import type { DeclarationFile } from '../../../ops/declarations/types.ts';
import { readConfig, type LoadedConfig } from '../../read-config.ts';
import { DESCRIPTORS } from '../../serving/connectors.ts';
import { CONNECTOR_SWITCHES, SETTINGS } from '../../settings.ts';
import { declaringKeys, readDeclarationFiles } from '../../sources/declaration-files.ts';
import { importRequestOf } from '../broker/import-options.ts';
import { CommandFailure, EXIT, type Terminal } from '../terminal/output.ts';

/** Rejects with CommandFailure. The settings in the environment count only where a file refers to them. */
export async function readGivenFiles(
  paths: readonly string[],
  command: Command,
  terminal: Terminal,
): Promise<readonly DeclarationFile[]> {
  const { environment } = terminal;
  const { name, strictPoints = environment['STRICT_POINTS'] } = command.opts<{
    name?: string;
    strictPoints?: string;
  }>();
  // Only the flag is checked, because the variable may be meant for a broker in strict mode.
  const problems = strictPointProblems(true, command.opts<{ strictPoints?: string }>().strictPoints ?? '');
  if (problems.length > 0) throw new CommandFailure(EXIT.usage, problems);
  const warn = (message: string): void => terminal.error(`polymq: warning: ${message}\n`);
  try {
    const { own = [], foreign = [] } = Object.groupBy(paths, (path) =>
      isConfiguration(path) ? 'own' : 'foreign',
    );
    const imports = { ...importRequestOf(command, environment), files: foreign };
    // The broker decides which protocols are on.
    const flags = new Map<string, unknown>(CONNECTOR_SWITCHES.map((key) => [key, true]));
    if (strictPoints !== undefined) flags.set('strict.points', strictPoints);
    const loaded = await readConfig({
      flags,
      files: own,
      environment,
      all: false,
      imports,
      isFilesOnly: true,
      isOffline: true,
    });
    for (const warning of [...loaded.warnings, ...unappliedSettings(loaded)]) warn(warning);
    const sources = loaded.sources.filter(({ kind }) => kind !== 'environment');
    const files = await readDeclarationFiles({
      config: loaded.config,
      sources,
      connectors: DESCRIPTORS,
      log: { ...silentLog, warn },
    });
    if (name === undefined)
      return files.map((file) => ({ name: file.name, path: file.path, lists: file.lists, gaps: file.gaps }));
    const entries = Map.groupBy(
      files.flatMap(({ lists }) => Object.entries(lists)),
      ([key]) => key,
    );
    const gaps = {
      needs: files.flatMap((file) => file.gaps?.needs ?? []),
      isIncomplete: files.some((file) => file.gaps?.isIncomplete),
    };
    return [
      {
        name,
        gaps,
        lists: Object.fromEntries(
          entries.entries().map(([key, all]) => [key, all.flatMap(([, list]) => list ?? [])]),
        ),
      },
    ];
  } catch (error) {
    if (error instanceof CommandFailure) throw error;
    throw new CommandFailure(
      EXIT.usage,
      error instanceof ConfigError ? error.problems : [describeError(error)],
    );
  }
}

/** A pipe can be read only once, so it is taken for a configuration. Throws FileError. */
function isConfiguration(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  if (stats?.isFile() === false) return !stats.isDirectory();
  const text = readTextFile('file', path);
  // An empty file is refused by the importers. It has probably been cut off, and would remove everything.
  if (text.trim() === '') return false;
  if (/^(connectors|routes|aliases):/m.test(text)) return true;
  const data = tryParseJson(text) ?? readForeignFile(path, text).data;
  const sections = SETTINGS.map(({ path: [section] }) => section);
  return isTable(data) && ('connectors' in data || Object.keys(data).every((key) => sections.includes(key)));
}

function unappliedSettings({ origins }: LoadedConfig): readonly string[] {
  const applied = [
    ...declaringKeys(DESCRIPTORS),
    ...DESCRIPTORS.flatMap(({ declared }) => declared.fileKeys ?? []),
    ...CONNECTOR_SWITCHES,
  ];
  const lists = SETTINGS.filter(isList).map(({ key }) => key);
  const keys = [...origins]
    .filter(
      ([key, origin]) =>
        (origin === 'file' || (origin === 'import' && lists.includes(key))) && !applied.includes(key),
    )
    .map(([key]) => key);
  return keys.length === 0
    ? []
    : [
        `These are settings and no resources, so only the broker's own configuration can change them: ${keys.join(', ')}`,
      ];
}
