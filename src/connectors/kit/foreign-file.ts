import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { ForeignFile } from './importer.ts';
import { ContentError } from '../../input/files/problem.ts';
import { readTextFile } from '../../input/files/read-file.ts';
import { parseYaml } from '../../input/files/yaml.ts';

/** Values that YAML aliases may add. It is lower than for other files, because each value can become a resource to check and print. */
const ALIASED_VALUES_MAX = 100_000;

/** No cloud deploys a larger template. */
const SEARCHED_BYTES_MAX = 16 * 1024 * 1024;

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

/**
 * The files directly in a folder whose names match `name` and whose texts match all `marks`, in the order of their names. The marks are
 * found in any encoding, so that reading such a file reports what is wrong with it. A file that cannot be read has none.
 */
export function markedFilesIn(folder: string, name: RegExp, ...marks: readonly RegExp[]): readonly string[] {
  const isMarked = (path: string): boolean => {
    const stats = statSync(path);
    if (!stats.isFile() || stats.size > SEARCHED_BYTES_MAX) return false;
    const text = readFileSync(path, 'latin1')
      .replace(/^[\x80-\xff]+/, '')
      .replaceAll('\0', '');
    return marks.every((mark) => mark.test(text));
  };
  return orNothing(() => readdirSync(folder), [])
    .filter((one) => name.test(one) && !one.startsWith('.'))
    .sort()
    .map((one) => join(folder, one))
    .filter((path) => orNothing(() => isMarked(path), false));
}

function orNothing<T>(read: () => T, nothing: T): T {
  try {
    return read();
  } catch {
    return nothing;
  }
}

/** With `onLeniency`, it accepts what PyYAML accepts. Throws ContentError. */
export function parseForeignYaml(
  text: string,
  onLeniency?: (warning: string, line: number | undefined) => void,
): unknown {
  return parseYaml(text, { keepTags: true, aliasedValuesMax: ALIASED_VALUES_MAX, onLeniency }).value;
}
