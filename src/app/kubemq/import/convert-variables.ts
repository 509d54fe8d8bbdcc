// Converts the fields of a KubeMQ file through the table of its variables.
import { ContentError } from '../../../input/files/problem.ts';
import { asBoolean } from '../../../input/files/scalars.ts';
import type { Environment } from '../../../input/files/variables.ts';
import { loadConfig } from '../../../ops/config/load.ts';
import { readValue } from '../../../ops/config/read-value.ts';
import { environmentSource, valuesSource, type Source } from '../../../ops/config/source.ts';
import { withImpliedDefaults } from '../../implied-defaults.ts';
import { SETTINGS, settingsSchema, type Config } from '../../settings.ts';
import { ADDRESS_SETTINGS } from '../addresses.ts';
import { isKubemqVariable, OWN_NAMES, readKubemqAliases, unsupportedVariables } from '../read-variables.ts';
import type { Variable } from './fields.ts';

/** What KubeMQ does without being told. */
const KUBEMQ_DEFAULTS: ReadonlyMap<string, unknown> = new Map<string, unknown>([
  ['grpc.enable', true],
  ['rest.enable', true],
  ...ADDRESS_SETTINGS.map(({ key }) => [key, 'kubemq'] as const),
]);

/** Names that can guard a port. In a file of KubeMQ, no other program can have put an unknown one. */
const GUARDING_NAME =
  /^(AUTHENTICATION|AUTHORIZATION|SECURITY)_(?!AUTO_RELOAD)|^CONNECTORS.*(TLS(?!_PORT)|AUTH|SASL|CREDENTIAL|PASSWORD)/;

/** The result may run in a container, which listens on all addresses. */
const IN_A_CONTAINER = valuesSource('default', new Map([['host', '0.0.0.0']]));

export interface Conversion {
  /** By setting key. */
  readonly settings: ReadonlyMap<string, unknown>;
  readonly notes: readonly string[];
}

/** Throws ContentError if leaving a value out would leave a port more open than in KubeMQ. */
export function convertVariables(all: readonly Variable[]): Conversion {
  const invalid = new Map(all.map((one) => [one, problemOf(one)]));
  const variables = all.filter((one) => invalid.get(one) === undefined);
  const environment = environmentOf(variables);
  const own = environmentSource(environment);
  const aliases = readKubemqAliases(environment, [own]);
  const sources = [aliases.source, own, valuesSource('default', KUBEMQ_DEFAULTS)];
  const placeIn = (line: string): string =>
    variables.find(({ name }) => line.split(/\W+/).includes(name))?.path.join('.') ?? 'a setting';
  if (aliases.problems.length > 0)
    throw new ContentError(aliases.problems.map((line) => `${placeIn(line)}: ${line}`).join('; '));
  const leftOut = [
    ...[...invalid].flatMap(([{ name, path }, problem]) =>
      problem === undefined
        ? []
        : {
            place: path.join('.'),
            advice: problem,
            isOpen: GUARDING_NAME.test(name) || /_(ENABLE|ORIGINS)$/.test(name),
          },
    ),
    ...leftOutOf(
      variables,
      loadConfig(settingsSchema, withImpliedDefaults(sources, [IN_A_CONTAINER])).config,
    ),
  ];
  const unguarded = leftOut.filter(({ isOpen }) => isOpen);
  if (unguarded.length > 0)
    throw new ContentError(
      unguarded
        .map(
          ({ place, advice }) =>
            `${place}: can guard a port in KubeMQ, and would not here. ${advice} Then remove it`,
        )
        .join('; '),
    );
  const settings = settingsOf(sources);
  return {
    settings,
    notes: [
      ...aliases.warnings.map((line) => `${placeIn(line)}: skipped: ${line}`),
      ...skippedNotes(leftOut),
      ...unswitchedNotes(settings),
    ],
  };
}

/** KubeMQ has some connectors on by default, and which depends on its version. */
function unswitchedNotes(settings: ReadonlyMap<string, unknown>): readonly string[] {
  const given = [...settings.keys()].filter((key) => !KUBEMQ_DEFAULTS.has(key));
  const switches = new Set(given.map((key) => key.replace(/^(connectors\.\w+)\..*/, '$1.enable')));
  return SETTINGS.filter(({ key }) => switches.has(key) && !settings.has(key)).map(
    ({ key, environment }) =>
      `${key} is not in the file, and \`polymq serve\` has that connector off by default. Set ${environment}=true if you use it`,
  );
}

interface LeftOut {
  readonly place: string;
  readonly advice: string;
  readonly isOpen: boolean;
}

/** One note for all places that have the same advice. */
export function skippedNotes(leftOut: readonly Omit<LeftOut, 'isOpen'>[]): readonly string[] {
  const placesByAdvice = new Map<string, readonly string[]>();
  for (const { place, advice } of leftOut)
    placesByAdvice.set(advice, [...(placesByAdvice.get(advice) ?? []), place]);
  return Array.from(placesByAdvice, ([advice, places]) => `${places.join(', ')}: skipped: ${advice}`);
}

function environmentOf(variables: readonly Variable[]): Environment {
  return Object.fromEntries(variables.map(({ name, text }) => [name, text]));
}

/** Why the value is invalid, if the name is one of Polymq's own. The table checks the values of aliases. */
function problemOf({ name, text }: Variable): string | undefined {
  const setting = OWN_NAMES.get(name);
  if (setting === undefined || text === '') return undefined;
  const converted = readKubemqAliases({ [name]: text }, []).source.valueOf(setting);
  const problem = readValue(setting, converted ?? text).problems.find(({ isWarning }) => isWarning !== true);
  return problem && `As ${setting.environment}, it ${problem.text}.`;
}

/** KubeMQ writes all of its settings to its file, so those that are empty or off get no note. */
function leftOutOf(variables: readonly Variable[], config: Config): readonly LeftOut[] {
  const found = unsupportedVariables(environmentOf(variables), config, []);
  const unsupported = new Map(found.map((one) => [one.name, one]));
  return variables.flatMap(({ name, path, text }) => {
    const place = path.join('.');
    const isUnused = text === '' || asBoolean(text) === false;
    const known = unsupported.get(name);
    if (known !== undefined) return isUnused && !known.isOpen && text !== '' ? [] : { ...known, place };
    if (isUnused || isKubemqVariable(name) || OWN_NAMES.has(name)) return [];
    return { place, advice: 'Polymq does not know this setting.', isOpen: GUARDING_NAME.test(name) };
  });
}

function settingsOf(sources: readonly Source[]): ReadonlyMap<string, unknown> {
  return new Map(
    SETTINGS.flatMap((setting) => {
      const source = sources.find((one) => one.valueOf(setting) !== undefined);
      return source === undefined
        ? []
        : [[setting.key, readValue(setting, source.valueOf(setting)).value] as const];
    }),
  );
}
