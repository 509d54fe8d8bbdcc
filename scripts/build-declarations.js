// `node scripts/build-declarations.js [DIST]`: writes the types of the package's two entries.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isolatedDeclarationSync } from 'rolldown/experimental';

const [dist = 'dist'] = process.argv.slice(2);

/** The declarations of a file of src/app, without its imports and what it exports from other files. */
function declarationsOf(name) {
  const file = join(import.meta.dirname, '../src/app', `${name}.ts`);
  const { code, errors } = isolatedDeclarationSync(file, readFileSync(file, 'utf8'));
  if (errors.length > 0) throw new Error(`Cannot write the types of ${file}: ${errors[0].message}`);
  return code.replace(/^(import|export) (type )?[{*].*\n/gm, '');
}

/** Each entry gets one file without imports, because a CommonJS declaration cannot import an ES module in every version of TypeScript. */
const ENTRIES = [
  { sources: ['library-types', 'index'], files: ['index.d.ts'] },
  { sources: ['testing/types', 'testing/index'], files: ['testing/index.d.ts', 'testing/index.d.cts'] },
];

/** Lets a project write `await using` for a test broker, whatever its own `lib` has. */
const LIBRARY = '/// <reference lib="esnext.disposable" />\n';

for (const { sources, files } of ENTRIES) {
  const types = ['testing/gen/config-types', ...sources].map(declarationsOf).join('');
  for (const file of files) writeFileSync(join(dist, 'app', file), `${LIBRARY}${types}export {};\n`);
}
