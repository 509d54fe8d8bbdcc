import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Environment } from '../../../input/files/variables.ts';

const EXTENSIONS = ['.com', '.exe', '.bat', '.cmd'];

/**
 * On Windows, `npm`, `mvn` and `gradlew` are batch files, which Node neither finds nor starts. Returns the verbatim command line that
 * runs one, or undefined if the command is something else.
 */
export function batchCommand(
  [name = '', ...args]: readonly string[],
  environment: Environment,
): readonly string[] | undefined {
  const variable = (wanted: string): string | undefined =>
    Object.entries(environment).find(([key]) => key.toUpperCase() === wanted)?.[1];
  const path = /[\\/]/.test(name) ? [] : (variable('PATH') ?? '').replaceAll('"', '').split(';');
  const endings = EXTENSIONS.some((one) => name.toLowerCase().endsWith(one)) ? [''] : EXTENSIONS;
  const file = ['.', ...path]
    .flatMap((folder) => endings.map((ending) => resolve(folder, name + ending)))
    .find(isFile);
  if (file === undefined || !/\.(bat|cmd)$/i.test(file)) return undefined;
  if (args.some((word) => /[\r\n]/.test(word)))
    throw new Error('a batch file cannot take an argument with a line break');
  return [
    variable('COMSPEC') ?? 'cmd.exe',
    '/d',
    '/e:on',
    '/v:off',
    '/s',
    '/c',
    `"${[file, ...args].map(quote).join(' ')}"`,
  ];
}

function isFile(path: string): boolean {
  try {
    return statSync(path).isFile();
  } catch {
    return false;
  }
}

/**
 * A doubled quote keeps cmd.exe inside the quotation, also when the file passes its arguments on. `%cd:~,%` expands to nothing, and
 * keeps a percent sign from starting a variable.
 */
function quote(word: string): string {
  if (/^[\w+./:@\\-]+$/.test(word)) return word;
  const escaped = word
    .replace(/\\+(?="|$)/g, '$&$&')
    .replaceAll('"', '""')
    .replaceAll('%', '%%cd:~,%');
  return `"${escaped}"`;
}
