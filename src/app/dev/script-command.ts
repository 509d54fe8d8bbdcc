import { existsSync, readFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { decodeUtf8 } from '../../input/files/encoding.ts';

/**
 * The command line that runs an init script. It names the interpreter, so the file need not be executable. `searchPath` is the
 * script's PATH. Throws ContentError unless the script is UTF-8.
 */
export function scriptCommand(path: string, searchPath: string): readonly [string, ...string[]] {
  const source = readFileSync(path);
  const text = decodeUtf8(source).replaceAll('\r\n', '\n');
  const [preferred, other] = path.endsWith('.py') ? ['python3', 'python'] : ['bash', 'sh'];
  const [program = isInstalled(preferred, searchPath) ? preferred : other, ...options] = shebangOf(text);
  // Shells reject Windows line endings and a byte order mark. With -c, the script still finds its own path in $0.
  const needsConversion = !source.equals(Buffer.from(text)) && program.endsWith('sh');
  return [program, ...options, ...(needsConversion ? ['-c', text, path] : [path])];
}

export function isInstalled(name: string, searchPath: string): boolean {
  return searchPath
    .split(delimiter)
    .some((folder) => ['', '.exe'].some((end) => existsSync(join(folder, name + end))));
}

function shebangOf(text: string): readonly string[] {
  const [, program, rest = ''] = /^#![ \t]*(\S+)(.*)/.exec(text) ?? [];
  if (program === undefined) return [];
  const words = rest.split(/\s+/).filter((word) => word !== '');
  if (basename(program) === 'env') return words[0] === '-S' ? words.slice(1) : words;
  // The script may have been written for a container that has the interpreter in another place.
  return [existsSync(program) ? program : basename(program), ...words];
}
