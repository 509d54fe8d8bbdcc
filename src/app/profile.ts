import { asBoolean, asText } from '../input/files/scalars.ts';
import type { Environment } from '../input/files/variables.ts';
import type { DevVariable } from '../input/schemas/settings.ts';
import { namedValue, valuesSource, type Source } from '../ops/config/source.ts';
import { CONNECTOR_SWITCHES, SETTINGS, type Config } from './settings.ts';
import { selectPoints } from '../core/strict/selection.ts';

/** The raw value of the first source that has one for the setting with this key. */
export function givenValue(sources: readonly Source[], key: string): unknown {
  return SETTINGS.filter((setting) => setting.key === key)
    .flatMap((setting) => sources.map((source) => source.valueOf(setting)))
    .find((value) => value !== undefined);
}

/** What presets, strict mode and the profile add, if `given` selects them. All of it ranks below `given`. */
export function profileSources(given: readonly Source[], environment: Environment): readonly Source[] {
  const isStrict = asBoolean(givenValue(given, 'strict.enable')) === true;
  const isDev = asText(givenValue(given, 'profile'))?.trim().toLowerCase() === 'dev';
  const points = [givenValue(given, 'strict.points')].flat().map(asText).join(',');
  const enforces = selectPoints(isStrict, points);
  const strictDefaults = new Map(
    SETTINGS.filter(({ strictPoints }) => strictPoints.every((name) => enforces({ name }))).map(
      ({ key, strictDefault }) => [key, strictDefault],
    ),
  );
  return [
    presetSource(given),
    valuesSource('strict mode', strictDefaults),
    ...(isDev ? devSources(given, environment) : [serveSource(environment)]),
  ];
}

function presetSource(given: readonly Source[]): Source {
  const defaults = SETTINGS.flatMap(({ key, path, presets }) =>
    Object.entries(presets?.get(asText(givenValue(given, key))?.trim() ?? '') ?? {}).map(
      ([name, value]) => [path.with(-1, name).join('.'), value] as const,
    ),
  );
  return valuesSource('default', new Map(defaults));
}

/** The container image's default host. On loopback, a container's published ports would lead nowhere. */
function serveSource(environment: Environment): Source {
  const host = environment['POLYMQ_SERVE_HOST'] ?? '';
  return valuesSource('default', new Map(host === '' ? [] : [['host', host]]));
}

/** Other products' variables, then the defaults of the `dev` profile. */
function devSources(given: readonly Source[], environment: Environment): readonly Source[] {
  const defaults = new Map(SETTINGS.map(({ key, devDefault }) => [key, devDefault]));
  for (const key of CONNECTOR_SWITCHES) defaults.set(key, true);
  const [persistence = ''] = namesSet({ name: 'PERSISTENCE', prefix: 'LOCALSTACK_' }, environment);
  if (givenValue(given, 'store.path') !== undefined || asBoolean(environment[persistence]) === true)
    defaults.set('store.engine', 'disk');
  return [devVariableSource(environment), valuesSource('dev profile', defaults)];
}

/** Adds the default of `LOG_RELAXED_SETTINGS`, which depends on all other sources: a value that the user has set applies in `serve` too. */
export function withRelaxedSettings(sources: readonly Source[]): readonly Source[] {
  const names = SETTINGS.filter(
    (setting) =>
      setting.isRelaxedInDev &&
      sources.find((one) => one.valueOf(setting) !== undefined)?.name === 'dev profile',
  ).map(({ environment }) => environment);
  if (names.length === 0) return sources;
  return [...sources, valuesSource('dev profile', new Map([['log.relaxedSettings', names.join(',')]]))];
}

/** Warnings about variables that are set, but that only the dev profile reads. */
export function ignoredDevVariables({ profile }: Config, environment: Environment): readonly string[] {
  if (profile === 'dev') return [];
  return SETTINGS.flatMap(({ devVariable, environment: own }) =>
    (devVariable?.warns === true && (environment[own] ?? '') === ''
      ? namesSet(devVariable, environment)
      : []
    ).map(
      (name) =>
        `The environment variable ${name} is ignored, because only \`polymq dev\` reads it. Set ${own} to get its effect here`,
    ),
  );
}

function devVariableSource(environment: Environment): Source {
  return {
    name: 'environment',
    valueOf({ devVariable }) {
      const values = namesSet(devVariable, environment).map((name) => environment[name]);
      return devVariable?.isNumbered === true && values.length > 0 ? values : values[0];
    },
    nameOf: ({ devVariable, environment: own }, [index = 0] = []) =>
      namesSet(devVariable, environment)[Number(index)] ?? own,
    namedValuesOf({ devVariable }) {
      const names = namesSet(devVariable, environment);
      // The dev image sets these as its defaults, for the user to override.
      if (names[0] === undefined || names[0].startsWith('POLYMQ_DEV_')) return [];
      if (devVariable?.isNumbered !== true) return names.map((name) => namedValue(name, environment[name]));
      return [
        namedValue(
          names[0],
          names.map((name) => environment[name]),
        ),
      ];
    },
    problems: [],
  };
}

/** The names under which the variable has a value: the one that wins first, or by rising number. */
function namesSet(variable: DevVariable | undefined, environment: Environment): readonly string[] {
  if (variable === undefined) return [];
  const { name, prefix, isNumbered = false } = variable;
  const isSet = (one: string): boolean => (environment[one] ?? '') !== '';
  if (!isNumbered) return (prefix === undefined ? [name] : [prefix + name, name]).filter(isSet);
  const numberOf = (other: string): number => Number(other.slice(name.length));
  return Object.keys(environment)
    .filter((other) => new RegExp(`^${name}\\d+$`).test(other) && isSet(other))
    .sort((a, b) => numberOf(a) - numberOf(b));
}
