// `npm test [filters]` and `npm run test:system [filters]`: builds, then runs one of the two suites of vitest.config.ts.
// The last line is `N passed, N failed[, N skipped]`.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../test/support/folder.js';
import { foreignTools } from '../test/support/foreign.js';
import { compile, isBuilt, root } from './compile.js';
import type { Counts } from './count-reporter.js';

const [suite = '', ...filters] = process.argv.slice(2);

function countsOf(file: string): Counts {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Counts;
  } catch {
    return { passed: 0, failed: 1, skipped: 0 };
  }
}

// Tests that start the broker as a process use the build, which starts three times faster than the sources.
if (!isBuilt() && !compile())
  console.log('The build failed, so the broker under test runs from its sources.');

if (suite === 'system') {
  const missing = foreignTools().flatMap(({ name, found }) => (found === undefined ? [name] : []));
  if (missing.length > 0)
    console.log(`Skipping the tests that need ${missing.join(', ')}. See \`npm run test:setup\`.`);
}

const folder = temporaryFolder();
const countsFile = join(folder.path, 'counts.json');
const run = spawnSync(
  process.execPath,
  [
    join(root, 'node_modules/vitest/vitest.mjs'),
    'run',
    `--project=${suite}:*`,
    `--reporter=${process.stdout.isTTY ? 'default' : 'dot'}`,
    '--reporter=./scripts/count-reporter.ts',
    ...filters,
  ],
  {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    env: { ...process.env, POLYMQ_TEST_COUNTS: countsFile },
  },
);
const counts = countsOf(countsFile);
folder.remove();

if (run.status !== 0 && counts.failed === 0) counts.failed = 1;
const skipped = counts.skipped > 0 ? `, ${counts.skipped} skipped` : '';
console.log(`${counts.passed} passed, ${counts.failed} failed${skipped}`);
process.exitCode = counts.failed > 0 ? 1 : 0;
