// Finds the files of one format in a folder, by their content.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';

/** No cloud deploys a larger template. */
const SEARCHED_BYTES_MAX = 16 * 1024 * 1024;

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
