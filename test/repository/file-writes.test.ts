import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../src');

const READ_ONLY =
  /^(type \w+|constants|createReadStream|(access|close|exists|[fl]?stat|statfs|read|readdir|readFile|readlink|realpath)(Sync)?)$/;
const WHOLE_MODULE = '*';

/** The files that may import more, and what. All others write with `writeNewFile` and `makeDirectory` of base/files/durable.ts. */
const EXCEPTIONS: Readonly<Record<string, readonly string[]>> = {
  'base/files/durable.ts': [WHOLE_MODULE],
  'base/files/platform.ts': [WHOLE_MODULE],
  // It syncs what it has written with `syncInheritedFile`.
  'app/cli/terminal/standard-output.ts': ['writeSync'],
  // It writes only to standard error and the terminal.
  'app/testing/keep-open.ts': ['writeFileSync', 'writeSync'],
  // These only read.
  'input/files/read-file.ts': ['openSync'],
  'journal/disk/files/free-space.ts': [WHOLE_MODULE],
  'journal/disk/lock/process-identity.ts': [WHOLE_MODULE],
  // The journal's file layer. Its callers are tested with simulated power cuts.
  'journal/disk/files/node-files.ts': [WHOLE_MODULE],
  // A lock need not outlive its process.
  'journal/disk/lock/lock-holder.ts': [WHOLE_MODULE],
  'journal/disk/lock/lock-socket.ts': [WHOLE_MODULE],
  'journal/disk/lock/lock.ts': [WHOLE_MODULE],
};

/** What a source file takes from Node's file system modules with which it could write. */
function writingImports(source: string): readonly string[] {
  return [...source.matchAll(/(?:import (type )?\{([^}]*)\} from )?'(?:node:)?fs(?:\/promises)?'/g)]
    .flatMap(([, type, names = WHOLE_MODULE]) => (type === undefined ? names.split(',') : []))
    .map((name) => name.trim().replace(/ as \w+$/, ''))
    .filter((name) => name !== '' && !READ_ONLY.test(name));
}

it('files are written only through base/files/durable.ts, which syncs them', () => {
  const found = readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.endsWith('.test.ts'))
    .map(
      (file) => [file.replaceAll('\\', '/'), writingImports(readFileSync(join(root, file), 'utf8'))] as const,
    )
    .filter(([, names]) => names.length > 0);
  expect(Object.fromEntries(found)).toEqual(EXCEPTIONS);
});

it.each([
  ["import { readFile, writeFile as read } from 'node:fs/promises';", 'writeFile'],
  ["import {\n  existsSync,\n  promises,\n} from 'fs';", 'promises'],
  ["import fs, { statSync } from 'node:fs';", WHOLE_MODULE],
  ["const { rename } = await import('node:fs/promises');", WHOLE_MODULE],
])('finds the planted write in %j', (source, name) => {
  expect(writingImports(source)).toEqual([name]);
});
