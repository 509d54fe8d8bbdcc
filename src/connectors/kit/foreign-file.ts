import type { ForeignFile } from './importer.ts';
import { ContentError } from '../../input/files/problem.ts';
import { readTextFile } from '../../input/files/read-file.ts';
import { parseYaml } from '../../input/files/yaml.ts';

/** Values that YAML aliases may add. It is lower than for other files, because each value can become a resource to check and print. */
const ALIASED_VALUES_MAX = 100_000;

/** Reads a file for the importers. Throws FileError, or ContentError if the file is empty. */
export function readForeignFile(path: string, text = readTextFile('import', path)): ForeignFile {
  if (text.trim() === '') throw new ContentError('the file is empty');
  try {
    return { path, text, data: parseForeignYaml(text) };
  } catch (error) {
    if (!(error instanceof ContentError)) throw error;
    return { path, text, data: undefined, syntaxError: error };
  }
}

/** With `onLeniency`, it accepts what PyYAML accepts. Throws ContentError. */
export function parseForeignYaml(
  text: string,
  onLeniency?: (warning: string, line: number | undefined) => void,
): unknown {
  return parseYaml(text, { keepTags: true, aliasedValuesMax: ALIASED_VALUES_MAX, onLeniency }).value;
}
