import { isDeepStrictEqual } from 'node:util';
import { ContentError } from '../../input/files/problem.js';
import type { Environment } from '../../input/files/variables.js';
import { readValue } from '../../ops/config/read-value.js';
import type { Setting } from '../../ops/config/setting.js';
import { isServiceLink, type Source } from '../../ops/config/source.js';
import { SETTINGS, type Config } from '../settings.js';
import type { Alias, Row } from './rows.js';
import { KUBEMQ_VARIABLES } from './variables.js';

const ROWS = Object.values(KUBEMQ_VARIABLES).flat();
const PATTERNS = ROWS.flatMap((row) =>
  row.names
    .filter((name) => name.includes('*'))
    .map((name) => ({ row, pattern: new RegExp(`^${name.replaceAll('*', '.*')}$`) })),
);
const OWN_SETTINGS: ReadonlyMap<string, Setting> = new Map(SETTINGS.map((one) => [one.environment, one]));

interface Findings {
  /** Each stops the start. */
  readonly problems: string[];
  readonly warnings: string[];
}

function rowsOf(name: string): readonly Row[] {
  const named = ROWS.filter(({ names }) => names.includes(name));
  if (named.length > 0 || OWN_SETTINGS.has(name)) return named;
  return PATTERNS.filter(({ pattern }) => pattern.test(name)).map(({ row }) => row);
}

export function isKubemqVariable(name: string): boolean {
  return rowsOf(name).length > 0;
}

/** The settings that KubeMQ's variables supply. The source leaves out what `own` overrides, so it ranks above `own`. */
export function readKubemqAliases(
  environment: Environment,
  own: readonly Source[],
): Findings & { readonly source: Source } {
  const supplied = new Map<string, { readonly name: string; readonly value: unknown }>();
  const findings: Findings = { problems: [], warnings: [] };
  const isSet = (name: string): boolean => {
    const text = environment[name] ?? '';
    return text !== '' && !isServiceLink(name, text);
  };
  for (const row of ROWS.filter((one) => one.kind === 'alias')) {
    const name = row.names.find(isSet);
    if (name === undefined) continue;
    const setting = OWN_SETTINGS.get(row.to);
    if (setting === undefined) throw new Error(`${name} is mapped to the unknown setting ${row.to}`);
    const ignored = `KubeMQ's variable ${name} is ignored, because`;
    const winner = own.find((source) => overrides(source, row, setting));
    if (winner !== undefined) {
      if (name !== row.to) findings.warnings.push(`${ignored} ${winner.nameOf(setting)} is set`);
      continue;
    }
    try {
      supplied.set(setting.key, { name, value: convert(row, name, setting, environment) });
    } catch (error) {
      if (!(error instanceof ContentError)) throw error;
      if (row.isGuard === true)
        findings.problems.push(`${name}: ${error.message}. Correct it, or set ${row.to} instead`);
      else findings.warnings.push(`${ignored} as ${row.to} it ${error.message}`);
    }
  }
  const source: Source = {
    name: 'environment',
    valueOf: ({ key }) => supplied.get(key)?.value,
    nameOf: (setting) => supplied.get(setting.key)?.name ?? setting.environment,
    problems: [],
  };
  return { ...findings, source };
}

function overrides(source: Source, row: Alias, setting: Setting): boolean {
  const value = source.valueOf(setting);
  if (value === undefined) return false;
  if (source.name === 'flag') return true;
  if (row.names.includes(row.to)) return false;
  // A file that only repeats a default, such as `credentials: []`, must not remove a guard.
  return row.isGuard !== true || !isDeepStrictEqual(readValue(setting, value).value, setting.defaultValue);
}

/** Throws ContentError. An invalid value under Polymq's own name is left for `loadConfig` to refuse. */
function convert(row: Alias, name: string, setting: Setting, environment: Environment): unknown {
  const text = environment[name] ?? '';
  const value = row.convert === undefined ? text : row.convert(text, environment);
  const problem = readValue(setting, value).problems.find(({ isWarning }) => isWarning !== true);
  if (problem === undefined || name === row.to) return value;
  throw new ContentError([...problem.path.slice(-1), problem.text].join(' '));
}

/** One line for each of KubeMQ's variables that has no effect. `file` is Polymq's own configuration file. */
export function checkUnsupportedVariables(
  environment: Environment,
  config: Config,
  file: string | undefined,
): Findings {
  const findings: Findings = { problems: [], warnings: [] };
  for (const [name, text] of Object.entries(environment)) {
    const row = rowsOf(name).find((one) => one.kind === 'unsupported');
    if (row === undefined || text === undefined || isServiceLink(name, text)) continue;
    if ((text === '' && row.countsEmpty !== true) || row.isSilent?.(text.trim(), config, file) === true)
      continue;
    if (row.guard?.isOpen(config) === true)
      findings.problems.push(
        `${name}: can guard a port in KubeMQ, and would not here. ${row.advice} Then remove ${name}`,
      );
    else findings.warnings.push(`KubeMQ's variable ${name} is ignored. ${row.advice}`);
  }
  return findings;
}
