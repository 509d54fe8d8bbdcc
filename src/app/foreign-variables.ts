import { asBoolean, asText } from '../input/files/scalars.js';
import type { Environment } from '../input/files/variables.js';
import { readValue } from '../ops/config/read-value.js';
import { valuesSource, type Source } from '../ops/config/source.js';
import { givenValue } from './profile.js';
import { DESCRIPTORS } from './serving/connectors.js';
import { SETTINGS } from './settings.js';

/**
 * The settings that the `dev` profile takes from the variables of other products' images. They rank below `sources`, and can never
 * prevent a start, because a shell may hold them for another program.
 */
export async function readForeignVariables(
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
