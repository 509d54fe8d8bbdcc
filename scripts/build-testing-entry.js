// Builds the CommonJS entry of `polymq/testing`, which Jest needs in its default mode. It only starts the broker's thread, so it is small.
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
