import { asBoolean, asText } from '../connectors/kit/files/scalars.js';
import type { Environment } from '../connectors/kit/files/variables.js';
import type { DevVariable } from '../connectors/kit/schemas/settings.js';
import { valuesSource, type Source } from '../ops/config/source.js';
import { CONNECTOR_SWITCHES, SETTINGS, type Config } from './settings.js';

/** What the profile that `given` selects adds: other products' variables, then its defaults. Both rank below `given`. */
export function profileSources(given: readonly Source[], environment: Environment): readonly Source[] {
  const givenValue = (key: string): unknown =>
    SETTINGS.filter((setting) => setting.key === key)
      .flatMap((setting) => given.map((source) => source.valueOf(setting)))
      .find((value) => value !== undefined);
  if (asText(givenValue('profile'))?.trim().toLowerCase() !== 'dev') return [];

  const defaults = new Map(SETTINGS.map(({ key, devDefault }) => [key, devDefault]));
  for (const key of CONNECTOR_SWITCHES) defaults.set(key, true);
  if (givenValue('store.path') !== undefined || asBoolean(environment['PERSISTENCE']) === true)
    defaults.set('store.engine', 'disk');
  return [devVariableSource(environment), valuesSource('dev profile', defaults)];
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
    problems: [],
  };
}

/** The names under which the variable has a value, by rising number. */
function namesSet(variable: DevVariable | undefined, environment: Environment): readonly string[] {
  if (variable === undefined) return [];
  const { name, isNumbered = false } = variable;
  const numberOf = (other: string): number => Number(other.slice(name.length));
  const names = isNumbered
    ? Object.keys(environment).filter((other) => new RegExp(`^${name}\\d+$`).test(other))
    : [name];
  return names.filter((one) => (environment[one] ?? '') !== '').sort((a, b) => numberOf(a) - numberOf(b));
}
