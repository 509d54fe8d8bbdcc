// Builds the entry of `polymq/testing`, also as CommonJS, which Jest needs in its default mode. It only starts the broker's thread, so it is small.
import { join } from 'node:path';
import { build } from 'rolldown';

const [dist = 'dist'] = process.argv.slice(2);

for (const [format, file] of Object.entries({ esm: 'index.js', cjs: 'index.cjs' })) {
  await build({
    input: join(import.meta.dirname, '../src/app/testing/index.ts'),
    platform: 'node',
    output: { file: join(dist, 'app/testing', file), format, strict: true, comments: false },
  });
}
