import { dirname, resolve } from 'node:path';
import { importHintOf, KUBEMQ_CONFIG, otherFormatOf } from '../../input/files/other-formats.ts';
import { ContentError, fileAndLine, textOfPath, type Path } from '../../input/files/problem.ts';
import { asText } from '../../input/files/scalars.ts';
import { closestName } from '../../input/files/suggest.ts';
import { expandVariables, type Environment } from '../../input/files/variables.ts';
import { parseYaml, type YamlDocument } from '../../input/files/yaml.ts';
import { isTable } from '../../input/schemas/read.ts';
import type { NamedValue } from './rival-names.ts';
import { SettingKeys, unknownKey } from './setting-keys.ts';
import type { Setting } from './setting.ts';
import { sourceWithNames, type Source } from './source.ts';

const TYPING_ERRORS_MAX = 3;

/** A setting as the file gives it. */
interface Entry extends ReturnType<typeof expandVariables> {
  readonly path: Path;
}

/** The settings in the text of a YAML or JSON file. `environment` supplies the values of `${NAME}`. */
export function yamlSource(
  file: string,
  text: string,
  settings: readonly Setting[],
  environment: Environment = {},
): Source {
  let document: YamlDocument;
  try {
    document = parseYaml(text);
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    return unusable(error.inFile(file), file, text);
  }
  const place = (path: Path): string => fileAndLine(file, document.lineOf(path) ?? 1);
  // A copy of the process's environment would be case-sensitive on Windows too.
  const variables = Object.create(environment, {
    POLYMQ_CONFIG_DIR: { value: environment['POLYMQ_CONFIG_DIR'] || resolve(dirname(file)) },
  }) as Environment;
  const keys = new SettingKeys(settings);
  // A key can be written twice, as `rest.port` and nested. The later one comes first.
  const entries = new Map<string, readonly Entry[]>();
  const problems: string[] = [];
  const visit = (group: unknown, above: Path): void => {
    if (group === undefined || group === null) return;
    if (!isTable(group)) {
      const name = above.length === 0 ? 'the file' : above.join('.');
      // YAML reads `name:` with a no-break space behind it as text, without an error.
      const advice =
        asText(group)?.includes(':\u00a0') === true
          ? '. It has no-break spaces. Replace them with ordinary spaces'
          : '';
      problems.push(
        `${place(above)}: ${name} must hold settings, one "name: value" on each line, with a space after the colon${advice}`,
      );
      return;
    }
    for (const [name, value] of Object.entries(group)) {
      const path = [...above, name];
      const key = path.join('.');
      if (keys.isSetting(key))
        entries.set(key, [{ path, ...expandVariables(value, variables) }, ...(entries.get(key) ?? [])]);
      else if (keys.isGroup(key)) visit(value, path);
      else if (above.length > 0 || !isHolder(name, document, keys))
        problems.push(`${place(path)}: ${unknownKey(above, name, value, keys)}`);
    }
  };
  visit(document.value, []);
  const hint = problems.length > 0 ? importHintOf(file, text) : undefined;
  if (hint !== undefined && !hasGroups(document.value, keys)) return sourceWithout([hint]);
  // KubeMQ's file has some of our groups, so a few of its keys may also be typing errors in ours.
  if (hint !== undefined && KUBEMQ_CONFIG.test(text))
    return sourceWithout([...(problems.length > TYPING_ERRORS_MAX ? [] : problems), hint]);
  if (problems.length > 0 && entries.size === 0 && !hasGroups(document.value, keys)) {
    const other = otherFormatOf(text, 'configuration');
    if (other !== undefined) return sourceWithout([`${file}: ${other}`]);
  }

  const namedValuesOf = (setting: Setting): readonly NamedValue[] =>
    [setting.key, ...setting.otherKeys].flatMap((key) =>
      (entries.get(key) ?? [])
        .filter((entry) => isSet(setting, entry))
        .map((entry, _, all) => {
          const name = all.length > 1 ? entry.path.join(': ') : key;
          return {
            ...entry,
            nameOf: (path = []) => `${name}${textOfPath(path)} (${place([...entry.path, ...path])})`,
          };
        }),
    );
  return { ...sourceWithNames('file', namedValuesOf, ({ key }) => key), problems };
}

/** A key without a value counts as not set, and so does `${NAME:-}` where the setting is not text. */
function isSet({ kind }: Setting, { value }: Entry): boolean {
  return value !== undefined && value !== null && (kind === 'text' || asText(value) !== '');
}

/** A file with a syntax error. If it belongs to another tool, that is the more likely cause. */
function unusable(problem: string, file: string, text: string): Source {
  const hint = importHintOf(file, text);
  if (hint !== undefined) return sourceWithout([hint]);
  const other = otherFormatOf(text, 'configuration');
  return sourceWithout(other === undefined ? [problem] : [problem, `${file}: ${other}`]);
}

function sourceWithout(problems: readonly string[]): Source {
  return { name: 'file', valueOf: () => undefined, nameOf: ({ key }) => key, problems };
}

function hasGroups(value: unknown, keys: SettingKeys): boolean {
  return isTable(value) && Object.keys(value).some((name) => keys.isGroup(name));
}

/** A top-level key that exists only to hold anchors. A misspelt group may contain an anchor too, and is not one. */
function isHolder(name: string, document: YamlDocument, keys: SettingKeys): boolean {
  if (/^(x-|\.)/i.test(name)) return true;
  return document.anchorHolders.has(name) && closestName(name, keys.namesIn('')) === undefined;
}
