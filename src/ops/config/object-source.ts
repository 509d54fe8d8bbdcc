import { textOfPath } from '../../input/files/problem.ts';
import { isTable } from '../../input/schemas/read.ts';
import { SettingKeys, unknownKey } from './setting-keys.ts';
import type { Setting } from './setting.ts';
import { sourceWithNames, type Source } from './source.ts';

/** The settings that a program gives as a nested object, with the keys of a configuration file. Any other key is a problem. */
export function objectSource(config: unknown, settings: readonly Setting[]): Source {
  const keys = new SettingKeys(settings);
  const values = new Map<string, unknown>();
  const problems: string[] = [];
  const visit = (group: unknown, above: readonly string[]): void => {
    if (!isTable(group)) {
      problems.push(`${above.join('.') || 'config'} must be an object with settings`);
      return;
    }
    for (const [name, value] of Object.entries(group)) {
      if (value === undefined) continue;
      const key = [...above, name].join('.');
      if (keys.isSetting(key)) values.set(key, value);
      else if (keys.isGroup(key)) visit(value, [...above, name]);
      else problems.push(unknownKey(above, name, value, keys));
    }
  };
  visit(config, []);
  const source = sourceWithNames(
    'flag',
    (setting) =>
      [setting.key, ...setting.otherKeys]
        .filter((key) => values.has(key))
        .map((key) => ({ value: values.get(key), nameOf: (path = []) => key + textOfPath(path) })),
    ({ key }) => key,
  );
  return { ...source, problems };
}
