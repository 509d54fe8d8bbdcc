import { emptyFile, FileError, readTextFile } from '../input/files/read-file.ts';
import { asBoolean, asText } from '../input/files/scalars.ts';
import { ConfigError, loadConfig, type Loaded } from '../ops/config/load.ts';
import {
  environmentSource,
  flagSource,
  valuesSource,
  type Shorthand,
  type Source,
} from '../ops/config/source.ts';
import { findUnknownVariables, type UnknownVariable } from '../ops/config/unknown-variables.ts';
import { PRIVATE_SETTINGS, privateDefaults } from './dev/private-broker.ts';
import { withImpliedDefaults } from './implied-defaults.ts';
import type { ImportRequest } from './import/imports.ts';
import { addressDefaults } from './kubemq/addresses.ts';
import {
  checkUnsupportedVariables,
  isKubemqVariable,
  kubemqAliasesOf,
  readKubemqAliases,
} from './kubemq/read-variables.ts';
import { readMounts, volumeWarnings } from './kubemq/volume.ts';
import { DESCRIPTORS } from './serving/connectors.ts';
import { memoryDefaults } from './process/memory-limit.ts';
import { givenValue, profileSources, withRelaxedSettings } from './profile.ts';
import { chooseProtocols, unusedDeclarations, unusedParts } from './protocol-choice.ts';
import { disagreeingNames } from './setting-names.ts';
import { CONNECTOR_SWITCHES, crossProblems, SETTINGS, settingsSchema, type Config } from './settings.ts';
import { configPaths, mergeFiles, withFileOfEntry, type ConfigPath } from './sources/config-files.ts';
import {
  declarationSources,
  type DeclarationSource,
  type PlacedSource,
} from './sources/declaration-sources.ts';
import type { Setting } from '../ops/config/setting.ts';
import type { Environment } from '../input/files/variables.ts';
import { objectSource } from '../ops/config/object-source.ts';
import { readValue } from '../ops/config/read-value.ts';

export interface ConfigInput {
  /** Values from the command line, by setting key. */
  readonly flags: ReadonlyMap<string, unknown>;
  /** The flags that stand for a value of a setting, by its key. */
  readonly shorthands?: ReadonlyMap<string, Shorthand>;
  /** The files given by `--config`. They follow that of POLYMQ_CONFIG. */
  readonly files?: readonly string[] | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Enable every connector that no flag, variable or file disables. */
  readonly all: boolean;
  /** The words of `--only`. They rank below the other flags, and above the environment and the file. */
  readonly only?: readonly string[] | undefined;
  /** Files of other tools. */
  readonly imports?: ImportRequest;
  /** A private broker has its own defaults, and uses `environment` only for the variables that its files name. */
  readonly isPrivate?: boolean;
  /** A private broker opens the ports of the dev profile, and not free ones. */
  readonly standardPorts?: boolean;
  /** Only the files count, with the variables that they name. */
  readonly isFilesOnly?: boolean;
  /** The command works on the store, and opens no port. */
  readonly isOffline?: boolean;
}

export interface LoadedConfig extends Loaded<Config> {
  /** Every source of the configuration, with its own declarations. */
  readonly sources: readonly DeclarationSource[];
}

/** Loads the configuration. Precedence: flags, environment, files, imports, defaults. Rejects with ConfigError. */
export async function readConfig(input: ConfigInput): Promise<LoadedConfig> {
  const { isPrivate = false } = input;
  const environment = isPrivate || input.isFilesOnly === true ? {} : input.environment;
  const choice = input.only && chooseProtocols(input.only, configOfSources([]));
  if (choice !== undefined && choice.problems.length > 0)
    throw new ConfigError(choice.problems.map((problem) => `--only: ${problem}`));
  const flags = new Map([...(choice?.switches ?? []), ...input.flags]);
  const sources: Source[] = [flagSource(flags, input.shorthands), environmentSource(environment)];
  if (isPrivate) sources.unshift(valuesSource('flag', new Map(Object.entries(PRIVATE_SETTINGS))));
  const files = await readFiles(configPaths(input.files ?? [], environment), input.environment);
  sources.push(mergeFiles(files.map(({ source }) => source)));
  const aliases = readKubemqAliases(environment, sources);
  sources.unshift(aliases.source);
  const switches = input.all ? Object.fromEntries(CONNECTOR_SWITCHES.map((key) => [key, true])) : {};
  const profile = profileSources(sources, environment);
  const isOn = (key: string): boolean => asBoolean(givenValue([...sources, ...profile], key)) === true;
  const imports =
    input.imports === undefined || input.imports.files.length === 0
      ? undefined
      : await (
          await import('./import/imports.ts')
        ).readImports({ ...input.imports, isOn, isPrivate }, sources);
  const ownDefaults = new Map(isPrivate ? Object.entries(privateDefaults(input.standardPorts, sources)) : []);
  // The port in another tool's file must not replace a free one.
  const imported = new Map([...(imports?.values ?? [])].filter(([key]) => !ownDefaults.has(key)));
  const defaults = [
    valuesSource('default', ownDefaults),
    addressDefaults(environment, (key) => isOn(key) || key in switches),
    ...profile,
    valuesSource('default', new Map<string, unknown>([...memoryDefaults(), ...Object.entries(switches)])),
  ];
  const foreign = await readForeignVariables([...sources, ...defaults], environment);
  // The imports come first, because their lists include the entries of the other sources.
  const ranked = withRelaxedSettings(
    withImpliedDefaults([valuesSource('import', imported), ...sources, foreign.source], defaults),
  );
  const loaded = loadConfig(settingsSchema, ranked);
  // A file that was cut off or never filled would start a broker without its guards, on another store.
  const emptyFiles = files.filter(({ isEmpty }) => isEmpty);
  if (emptyFiles.length > 0 && loaded.config.authentication.enable !== false)
    throw new ConfigError(emptyFiles.map(({ givenBy, path }) => emptyFile(givenBy, path).message));
  const unsupported = checkUnsupportedVariables(
    environment,
    loaded.config,
    files.map(({ path }) => path),
  );
  const unguarded = [...aliases.problems, ...unsupported.problems];
  if (unguarded.length > 0 && input.isOffline !== true) throw new ConfigError(unguarded);
  imports?.requireComplete(loaded.config.strict.points);
  const warnings = [
    ...(imports?.notes ?? []),
    ...loaded.warnings,
    ...disagreeingNames([...sources, ...files.map(({ source }) => source), ...profile], loaded.config),
    ...aliases.warnings,
    ...unsupported.warnings,
    ...(isPrivate || input.isFilesOnly === true ? [] : volumeWarnings(loaded.config, readMounts())),
    ...foreign.warnings,
    ...(choice?.notes ?? []).map((note) => `--only: ${note}`),
    ...unusedDeclarations(loaded.config),
    ...unusedParts(loaded.config, (key) => asBoolean(givenValue(sources, key)) === true),
  ];
  const winnerOf = (setting: Setting): Source | undefined =>
    (imported.has(setting.key) ? sources : ranked).find((one) => one.valueOf(setting) !== undefined);
  const withFile = (message: string): string =>
    files.length > 1 ? withFileOfEntry(message, winnerOf) : message;
  refuse(crossProblems(loaded.config, input.isOffline === true).map(withFile));
  return {
    ...loaded,
    warnings,
    sources: declarationSources({ files, imports: imports?.sources ?? [], winnerOf }),
  };
}

/** Configuration given by a program: a nested object in which every field is optional. */
export type ConfigOverrides = Overrides<Config>;
type Overrides<T> = T extends readonly unknown[]
  ? T
  : T extends object
    ? { readonly [K in keyof T]?: Overrides<T[K]> }
    : T;

/** Defaults with `overrides` on top; no variable or file is read. Throws ConfigError. */
export function configFrom(overrides: ConfigOverrides): Config {
  return configOfSources([objectSource(overrides, SETTINGS)]);
}

/** The defaults of the chosen profile with `given` on top, of which the first wins. Throws ConfigError. */
export function configOfSources(given: readonly Source[]): Config {
  const sources = withImpliedDefaults(given, [
    ...profileSources(given, {}),
    valuesSource('default', memoryDefaults()),
  ]);
  const { config } = loadConfig(settingsSchema, withRelaxedSettings(sources));
  refuse(crossProblems(config, false));
  return config;
}

/**
 * Every variable that `serve` reads for each setting, by the setting's key: the documented name first, then the older names and KubeMQ's.
 * Some of KubeMQ's have another unit or format, and `AUTHENTICATION_CONFIG` supplies two settings.
 */
export function variableNamesBySetting(): ReadonlyMap<string, readonly string[]> {
  return new Map(
    SETTINGS.map((setting) => [
      setting.key,
      [...new Set([setting.environment, ...setting.otherEnvironments, ...kubemqAliasesOf(setting)])],
    ]),
  );
}

/** Variables of the command line and the test kits that are not settings of the broker. */
const OTHER_VARIABLES = [
  'CONFIG',
  'CONFIG_DIR',
  'SERVE_HOST',
  'KIT_COMMAND',
  'KIT_CACHE',
  'KEEP_OPEN_SECONDS',
  'API',
  'TOKEN',
  'CLIENT_ID',
  'CA',
  'CERT',
  'KEY',
  'IMPORT',
  'IMPORT_STAGE',
  'IMPORT_PARAMETERS',
  'IMPORT_LAMBDA_ENDPOINT',
].map((name) => `POLYMQ_${name}`);

/** Variables that are most likely misspelt settings, each with the setting that was probably meant. */
export function misspeltVariables(environment: ConfigInput['environment']): readonly UnknownVariable[] {
  return findUnknownVariables(environment, SETTINGS, OTHER_VARIABLES).filter(
    ({ name }) => !isKubemqVariable(name),
  );
}

/** The names of `misspeltVariables`. */
export function unknownVariables(environment: ConfigInput['environment']): readonly string[] {
  return misspeltVariables(environment).map(({ name }) => name);
}

function refuse(problems: readonly string[]): void {
  if (problems.length > 0) throw new ConfigError(problems);
}

interface ConfigFile extends ConfigPath, PlacedSource {
  readonly isEmpty: boolean;
}

/** `environment` supplies the variables that the files refer to. */
async function readFiles(
  paths: readonly ConfigPath[],
  environment: Environment,
): Promise<readonly ConfigFile[]> {
  if (paths.length === 0) return [];
  const { yamlSource } = await import('../ops/config/yaml-source.ts');
  return paths.map(({ path, givenBy }) => {
    const text = readConfigFile(givenBy, path);
    return {
      path,
      givenBy,
      isEmpty: text.trim() === '',
      source: yamlSource(path, text, SETTINGS, environment),
    };
  });
}

function readConfigFile(name: string, file: string): string {
  try {
    return readTextFile(name, file);
  } catch (error) {
    throw error instanceof FileError ? new ConfigError([error.message]) : error;
  }
}

/**
 * The settings that the `dev` profile takes from the variables of other products' images. They rank below `sources`, and can never
 * prevent a start, because a shell may hold them for another program.
 */
async function readForeignVariables(
  sources: readonly Source[],
  environment: Environment,
): Promise<{ readonly source: Source; readonly warnings: readonly string[] }> {
  const given = (key: string): string => {
    const value = givenValue(sources, key) ?? '';
    return asText(value)?.trim() ?? JSON.stringify(value);
  };
  const isDev = given('profile').toLowerCase() === 'dev';
  const values = new Map<string, unknown>();
  const warnings: string[] = [];
  for (const { foreignVariables, switches } of DESCRIPTORS) {
    if (
      foreignVariables === undefined ||
      !switches.some((key) => asBoolean(givenValue(sources, key)) === true)
    )
      continue;
    const prefixes = [foreignVariables.prefix].flat();
    if (!Object.keys(environment).some((name) => prefixes.some((one) => name.startsWith(one)))) continue;
    const read = (await foreignVariables.load())(environment, given);
    if (isDev) warnings.push(...read.warnings);
    for (const { key, variable, value } of read.values) {
      const setting = SETTINGS.find((one) => one.key === key);
      if (setting === undefined) throw new Error(`${variable} is mapped to the unknown setting ${key}`);
      const own = sources.some(
        (one) =>
          !['strict mode', 'dev profile', 'default'].includes(one.name) && one.valueOf(setting) !== undefined,
      );
      const [problem] = readValue(setting, value).problems;
      let reason: string | undefined;
      if (own) reason = `${setting.environment} is set`;
      else if (!isDev)
        reason = `only \`polymq dev\` reads it. Set ${setting.environment} to get its effect here`;
      else if (problem !== undefined) reason = `as ${setting.environment} it ${problem.text}`;
      if (reason === undefined) values.set(key, value);
      else warnings.push(`The environment variable ${variable} is ignored, because ${reason}`);
    }
  }
  return { source: valuesSource('environment', values), warnings };
}
