// Runs new seeds of the simulations on one core: `npm run fault -- simulation amqp --seeds 3000`.
// Virtual time cannot wait for a loader that compiles on another thread, so this compiles search.ts first and starts that.
import { spawnSync } from 'node:child_process';
import { dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'rolldown';
import { temporaryFolder } from '../support/harness/folder.ts';
import { LARGE_YOUNG_GENERATION } from '../support/harness/optimizer.ts';

const src = resolve(import.meta.dirname, '../../src') + sep;
const dist = resolve(import.meta.dirname, '../../dist');

/** Loads the product from dist/, as the test suites do. Packages stay outside too, or their classes would exist twice. */
const builtProduct: Plugin = {
  name: 'built-product',
  resolveId(name, importer = '') {
    if (!name.startsWith('.') && !isAbsolute(name)) return { id: import.meta.resolve(name), external: true };
    const source = resolve(dirname(importer), name);
    if (!source.startsWith(src)) return undefined;
    return { id: pathToFileURL(join(dist, source.slice(src.length))).href, external: true };
  },
};

const folder = temporaryFolder();
try {
  const file = join(folder.path, 'search.mjs');
  await build({
    input: join(import.meta.dirname, 'search.ts'),
    platform: 'node',
    plugins: [builtProduct],
    transform: { target: 'es2025' },
    output: { file, codeSplitting: false },
  });
  const command = [...LARGE_YOUNG_GENERATION, file, ...process.argv.slice(2)];
  process.exitCode = spawnSync(process.execPath, command, { stdio: 'inherit' }).status ?? 1;
} finally {
  folder.remove();
}
