// Builds the CommonJS entry of `polymq/testing`, which Jest needs in its default mode. It only starts the broker's thread, so it is small.
import { join } from 'node:path';
import { build } from 'rolldown';

const [dist = 'dist'] = process.argv.slice(2);

await build({
  input: join(import.meta.dirname, '../src/app/testing/index.ts'),
  platform: 'node',
  output: { file: join(dist, 'app/testing/index.cjs'), format: 'cjs', strict: true, comments: false },
});
