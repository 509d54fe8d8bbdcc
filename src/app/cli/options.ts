import { InvalidArgumentError, Option, type Command, Help } from 'commander';
import { textOfPath } from '../../input/files/problem.ts';
import { didYouMean } from '../../input/files/suggest.ts';
import { ConfigError, type Loaded } from '../../ops/config/load.ts';
import type { NamedValue } from '../../ops/config/rival-names.ts';
import { isList, textOfDefault, type Setting } from '../../ops/config/setting.ts';
import { privateDefaults } from '../dev/private-broker.ts';
import { ignoredDevVariables } from '../profile.ts';
import { misspeltVariables, readConfig, type LoadedConfig } from '../read-config.ts';
import { SETTINGS, type Config } from '../settings.ts';
import { configPaths } from '../sources/config-files.ts';
import { joinLists } from '../sources/joined-lists.ts';
import { addImportOptions, importRequestOf, repeated } from './broker/import-options.ts';
import { CommandFailure, EXIT, type Terminal } from './terminal/output.ts';
import { accumulating, commaList } from './repeated-flags.ts';

/** Gives a command `--config`, `--all`, `--only`, `--strict`, `--import` and one flag for every setting. */
export function addSettings(command: Command): Command {
  command.option(
    '--config <file>',
    'YAML or JSON configuration file; repeatable (environment: POLYMQ_CONFIG)',
    repeated,
  );
  command.option('--all', 'enable every connector that is not explicitly disabled');
  command.addOption(
    new Option('--only <protocols>', 'serve only these protocols, separated by commas')
      .argParser(accumulating(protocolWords))
      .conflicts('all'),
  );
  command.option('--strict', 'refuse what the real service would refuse (environment: STRICT_ENABLE)');
  command.option(
    '--import <file>',
    'create the resources in a file that `polymq import` can read; repeatable (environment: POLYMQ_IMPORT)',
    repeated,
  );
  addImportOptions(command);
  const defaults = command.name() === 'exec' ? privateDefaults() : {};
  const isDev = ['dev', 'exec'].includes(command.name());
  for (const setting of SETTINGS)
    command.addOption(optionOf(setting, isDev ? (defaults[setting.key] ?? setting.devDefault) : undefined));
  return command;
}

/** For the commands that run a private broker. */
export function standardPortsOption(): Option {
  return new Option(
    '--standard-ports',
    'open the usual ports, such as 4566, 5672 and 9092, in place of free ones, and fail if one is taken',
  );
}

function protocolWords(value: string, earlier: readonly string[] | undefined): readonly string[] {
  const words = value.split(/[\s,]+/).filter((word) => word !== '');
  if (words.length === 0) throw new InvalidArgumentError('Name at least one protocol.');
  return [...(earlier ?? []), ...words];
}

function optionOf(setting: Setting, ownDefault?: unknown): Option {
  const value = setting.kind === 'boolean' ? '[true|false]' : `<${valueOf(setting)}>`;
  const fallback = textOfDefault(setting, ownDefault);
  const shown = fallback === '' ? '' : ` (default ${fallback})`;
  const option = new Option(
    `${setting.flag} ${value}`,
    `${setting.description}${shown} [${setting.environment}]`,
  );
  // A flag that stands alone means yes.
  if (setting.kind === 'boolean') option.preset('true');
  if (isList(setting)) option.argParser(repeated);
  else if (setting.isCommaList) option.argParser(commaList);
  option.helpGroup(`${setting.path.length === 1 ? 'general' : setting.path.slice(0, -1).join('.')}:`);
  return option;
}

function valueOf({ kind, choices }: Setting): string {
  if (kind === 'choice') return choices.join('|');
  return kind === 'declarations' ? 'json' : kind;
}

/** A likely mistake in the configuration that does not stop the command. */
export interface ConfigWarning {
  readonly message: string;
  readonly fields?: Readonly<Record<string, unknown>>;
}

export function warningsOf(
  { config, warnings }: Loaded<Config>,
  terminal: Terminal,
): readonly ConfigWarning[] {
  const messages = [...ignoredDevVariables(config, terminal.environment), ...warnings];
  return [...variableWarnings(terminal.environment), ...messages.map((message) => ({ message }))];
}

function variableWarnings(environment: Terminal['environment']): readonly ConfigWarning[] {
  return misspeltVariables(environment).map(({ name, suggestion }) => ({
    message: `The environment variable ${name} is not a setting and is ignored${didYouMean(suggestion)}`,
    fields: { name, ...(suggestion !== undefined && { suggestion }) },
  }));
}

/** The files from which `configOf` reads settings. */
export function configPathsOf(command: Command, { environment }: Terminal): readonly string[] {
  const files = configPaths((command.getOptionValue('config') as string[] | undefined) ?? [], environment);
  return [...files.map(({ path }) => path), ...importRequestOf(command, environment).files];
}

/** The configuration a command was given. Rejects with CommandFailure with one line per problem. */
export async function configOf(
  command: Command,
  terminal: Terminal,
  { isPrivate = false, isOffline = false } = {},
): Promise<LoadedConfig> {
  const given = command.opts<Record<string, unknown>>();
  const flags = new Map<string, unknown>();
  const options = new Map(command.options.map((option) => [option.long, option]));
  for (const setting of SETTINGS) {
    const value = given[options.get(setting.flag)?.attributeName() ?? ''];
    if (value === undefined) continue;
    flags.set(setting.key, isList(setting) ? joinUses(setting, value as string[]) : value);
  }
  const variables = isPrivate ? {} : terminal.environment;
  try {
    return await readConfig({
      flags,
      shorthands: new Map(
        given['strict'] === true ? [['strict.enable', { flag: '--strict', value: 'true' }]] : [],
      ),
      files: given['config'] as string[] | undefined,
      environment: terminal.environment,
      all: given['all'] === true,
      only: given['only'] as readonly string[] | undefined,
      imports: { ...importRequestOf(command, variables), environment: terminal.environment },
      isPrivate,
      standardPorts: given['standardPorts'] === true,
      isOffline,
    });
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    // A misspelt variable is often the reason why a required setting is missing.
    const warnings = variableWarnings(variables).map(({ message }) => `warning: ${message}`);
    throw new CommandFailure(EXIT.usage, [...error.problems, ...warnings]);
  }
}

/** The value of a list's flag, with the entries of all its uses. Throws CommandFailure if two of them contradict each other. */
function joinUses(setting: Setting, values: readonly string[]): unknown {
  const uses = values.map((value, at): NamedValue => ({
    value,
    nameOf: (path = []) => `${setting.flag}${textOfPath(path)} (use ${at + 1})`,
  }));
  const joined = joinLists(setting, uses);
  const lines = joined?.problems?.map(({ path, text }) => `${joined.nameOf(path)}: ${text}`) ?? [];
  if (lines.length > 0) throw new CommandFailure(EXIT.usage, lines);
  return joined?.value;
}

/** Makes `--help` show only the settings with these keys, and adds `--help-all`. Completion and suggestions still know every flag. */
export function shortenHelp(command: Command, commonKeys: readonly string[]): Command {
  let matching: readonly Option[] | undefined;
  const everyOption = (): Option[] => new Help().visibleOptions(command);
  const isCommon = ({ long }: Option): boolean =>
    SETTINGS.every(({ flag, key }) => flag !== long || commonKeys.includes(key));
  return command
    .option(
      '--help-all [word]',
      'show the flags of all settings, or those that mention a word, such as a protocol',
    )
    .on('option:help-all', (word: string | null) => {
      const wanted = (word ?? '').toLowerCase();
      matching = everyOption().filter(({ flags, description }) =>
        `${flags} ${description}`.toLowerCase().includes(wanted),
      );
      if (matching.length === 0)
        command.error(`error: no flag mentions '${wanted}'`, { exitCode: EXIT.usage });
      command.help();
    })
    .configureHelp({
      formatHelp(_, helper) {
        const shown = matching ?? everyOption().filter(isCommon);
        if (matching === undefined)
          for (const option of shown)
            if (option.helpGroupHeading !== undefined) option.helpGroup('Common settings:');
        helper.visibleOptions = () => [...shown];
        return Help.prototype.formatHelp.call(helper, command, helper);
      },
    });
}
