// Builds the CommonJS entry of `polymq/testing`, which Jest needs in its default mode. It only starts the broker's thread, so it is small.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildSync } from 'esbuild';

const [dist = 'dist'] = process.argv.slice(2);

buildSync({
  entryPoints: [join(import.meta.dirname, '../src/app/testing/index.ts')],
  outfile: join(dist, 'app/testing/index.cjs'),
  bundle: true,
  platform: 'node',
  format: 'cjs',
  define: { 'import.meta.url': 'moduleUrl' },
  banner: { js: "'use strict';\nconst moduleUrl = require('node:url').pathToFileURL(__filename).href;" },
});

// A CommonJS declaration cannot import the types of an ES module in every version of TypeScript, so it has a copy of them.
const declarations = ['gen/config-types', 'types'].map((name) => join(dist, `app/testing/${name}.d.ts`));
if (declarations.every((file) => existsSync(file))) {
  const joined = declarations.map((file) => readFileSync(file, 'utf8')).join('');
  const types = joined.replace(/^(import|export) (type )?\{.*\n/gm, '');
  writeFileSync(
    join(dist, 'app/testing/index.d.cts'),
    `${types}export declare const startTestBroker: StartTestBroker;\nexport {};\n`,
  );
}
