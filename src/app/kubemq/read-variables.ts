import { ContentError } from '../../input/files/problem.ts';
import type { Environment } from '../../input/files/variables.ts';
import { readValue } from '../../ops/config/read-value.ts';
import {
  chooseValue,
  describeDisagreement,
  disagree,
  type NamedValue,
} from '../../ops/config/rival-names.ts';
import type { Setting } from '../../ops/config/setting.ts';
import { isServiceLink, namedValue, type Source } from '../../ops/config/source.ts';
import { SETTINGS, type Config } from '../settings.ts';
import type { Alias, Row } from './rows.ts';
import { KUBEMQ_VARIABLES } from './variables.ts';

const ROWS = Object.values(KUBEMQ_VARIABLES).flat();
const ALIASES = ROWS.filter((row) => row.kind === 'alias');
const PATTERNS = ROWS.flatMap((row) =>
  row.names
    .filter((name) => name.includes('*'))
    .map((name) => ({ row, pattern: new RegExp(`^${name.replaceAll('*', '.*')}$`) })),
);
const OWN_SETTINGS: ReadonlyMap<string, Setting> = new Map(SETTINGS.map((one) => [one.environment, one]));
/** Also by their other names. */
export const OWN_NAMES: ReadonlyMap<string, Setting> = new Map(
  SETTINGS.flatMap((one) => [one.environment, ...one.otherEnvironments].map((name) => [name, one])),
);

interface Findings {
  /** Each stops the start. */
  readonly problems: string[];
  readonly warnings: string[];
}

function rowsOf(name: string): readonly Row[] {
  const named = ROWS.filter(({ names }) => names.includes(name));
  if (named.length > 0 || OWN_NAMES.has(name)) return named;
  return PATTERNS.filter(({ pattern }) => pattern.test(name)).map(({ row }) => row);
}

export function isKubemqVariable(name: string): boolean {
  return rowsOf(name).length > 0;
}

export function kubemqAliasesOf({ environment }: Setting): readonly string[] {
  return ALIASES.filter(({ to }) => to === environment).flatMap(({ names }) => names);
}

/** The settings that KubeMQ's variables supply. The source leaves out what `own` overrides, so it ranks above `own`. */
export function readKubemqAliases(
  environment: Environment,
  own: readonly Source[],
): Findings & { readonly source: Source } {
  const supplied = new Map<string, NamedValue>();
  const named = new Map<string, readonly NamedValue[]>();
  const findings: Findings = { problems: [], warnings: [] };
  for (const row of ALIASES) {
    const setting = OWN_SETTINGS.get(row.to);
    if (setting === undefined)
      throw new Error(`${row.names.join()} is mapped to the unknown setting ${row.to}`);
    // A row with Polymq's own name only converts that variable, so no file can override it.
    const isOwnName = row.names.includes(row.to);
    const source = own.find(
      (one) => one.valueOf(setting) !== undefined && (one.name === 'flag' || !isOwnName),
    );
    if (source !== undefined && isOwnName) continue;
    const rival = source && chooseValue(setting, source.namedValuesOf?.(setting) ?? []);
    const values = readAlias(row, setting, { environment, findings, isReplaced: replaces(source, setting) });
    const chosen = chooseValue(setting, rival === undefined ? values : [rival, ...values]);
    if (chosen === undefined || values.length === 0) continue;
    const winner = source?.name === 'flag' ? (rival ?? chosen) : chosen;
    if (winner !== rival) supplied.set(setting.key, winner);
    // An alias also competes with the file and the flags, which are on other levels.
    const hasOwnVariable = own.some(
      (one) => one.name === 'environment' && one.valueOf(setting) !== undefined,
    );
    if (rival !== undefined && !hasOwnVariable && disagree(setting, [rival, ...values]))
      findings.warnings.push(describeDisagreement(setting, [rival, ...values], winner.nameOf()));
    else if (!isOwnName) named.set(setting.key, values);
  }
  const source: Source = {
    name: 'environment',
    valueOf: ({ key }) => supplied.get(key)?.value,
    nameOf: (setting) => supplied.get(setting.key)?.nameOf() ?? setting.environment,
    namedValuesOf: ({ key }) => named.get(key) ?? [],
    problems: [],
  };
  return { ...findings, source };
}

/** A file that only repeats a default, such as `credentials: []`, does not replace a guard. */
function replaces(source: Source | undefined, setting: Setting): boolean {
  if (source === undefined) return false;
  const values = [source.valueOf(setting), setting.defaultValue].map((value) => namedValue('', value));
  return source.name === 'flag' || disagree(setting, values);
}

interface AliasReading {
  readonly environment: Environment;
  readonly findings: Findings;
  /** Whether Polymq's own name has the setting, so that an unusable alias leaves no port open. */
  readonly isReplaced: boolean;
}

/** The usable values under the row's names. Each unusable one is a finding. */
function readAlias(row: Alias, setting: Setting, reading: AliasReading): readonly NamedValue[] {
  const { environment, findings, isReplaced } = reading;
  const names = row.names.filter((name) => {
    const text = environment[name] ?? '';
    return text !== '' && !isServiceLink(name, text);
  });
  return names.flatMap((name, at) => {
    try {
      const value = convert(row, name, setting, environment);
      return value === undefined ? [] : namedValue(name, value);
    } catch (error) {
      if (!(error instanceof ContentError)) throw error;
      if (row.isGuard === true && !isReplaced && at === 0)
        findings.problems.push(`${name}: ${error.message}. Correct it, or set ${row.to} instead`);
      else
        findings.warnings.push(
          `KubeMQ's variable ${name} is ignored, because as ${row.to} it ${error.message}`,
        );
      return [];
    }
  });
}

/** Throws ContentError. An invalid value under Polymq's own name is left for `loadConfig` to refuse. */
function convert(row: Alias, name: string, setting: Setting, environment: Environment): unknown {
  const text = environment[name] ?? '';
  const value = row.convert === undefined ? text : row.convert(text, environment, name);
  const problem = readValue(setting, value).problems.find(({ isWarning }) => isWarning !== true);
  if (problem === undefined || name === row.to) return value;
  throw new ContentError([...problem.path.slice(-1), problem.text].join(' '));
}

interface UnsupportedVariable {
  readonly name: string;
  readonly advice: string;
  /** Ignoring it would leave a port more open than in KubeMQ. */
  readonly isOpen: boolean;
}

/** KubeMQ's variables that have no effect. `files` are Polymq's own configuration files. */
export function unsupportedVariables(
  environment: Environment,
  config: Config,
  files: readonly string[],
): readonly UnsupportedVariable[] {
  return Object.entries(environment).flatMap(([name, text]) => {
    const row = rowsOf(name).find((one) => one.kind === 'unsupported');
    if (row === undefined || text === undefined || isServiceLink(name, text)) return [];
    if ((text === '' && row.countsEmpty !== true) || row.isSilent?.(text.trim(), config, files) === true)
      return [];
    return { name, advice: row.advice, isOpen: row.guard?.isOpen(config) === true };
  });
}

/** One line for each of `unsupportedVariables`. */
export function checkUnsupportedVariables(
  environment: Environment,
  config: Config,
  files: readonly string[],
): Findings {
  const findings: Findings = { problems: [], warnings: [] };
  for (const { name, advice, isOpen } of unsupportedVariables(environment, config, files)) {
    if (isOpen)
      findings.problems.push(
        `${name}: can guard a port in KubeMQ, and would not here. ${advice} Then remove ${name}`,
      );
    else findings.warnings.push(`KubeMQ's variable ${name} is ignored. ${advice}`);
  }
  return findings;
}
