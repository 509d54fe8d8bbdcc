// `npm test [filters]` and `npm run test:system [filters]`: builds, then runs one of the two suites of vitest.config.ts.
// The last line is `N passed, N failed[, N skipped]`.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../test/support/harness/folder.js';
import { foreignTools } from '../test/support/harness/foreign.js';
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

async function runVitest(projects: readonly string[]): Promise<Counts> {
  const folder = temporaryFolder();
  const countsFile = join(folder.path, 'counts.json');
  const child = spawn(
    process.execPath,
    [
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      ...projects.map((name) => `--project=${name}`),
      `--reporter=${process.stdout.isTTY && runs.length === 1 ? 'default' : 'dot'}`,
      '--reporter=./scripts/count-reporter.ts',
      ...filters,
    ],
    {
      cwd: root,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: { ...process.env, POLYMQ_TEST_COUNTS: countsFile },
    },
  );
  await once(child, 'close');
  const counts = countsOf(countsFile);
  folder.remove();
  return child.exitCode !== 0 && counts.failed === 0 ? { ...counts, failed: 1 } : counts;
}

// Tests with real processes wait much of their time, and the long simulations use it.
const runs =
  suite === 'system' && filters.length === 0
    ? [['system:simulation', 'system:process', 'system:clients'], ['system:seeds']]
    : [[`${suite}:*`]];
const results = await Promise.all(runs.map(runVitest));
const total = (name: keyof Counts): number => results.reduce((sum, counts) => sum + counts[name], 0);

const skipped = total('skipped') > 0 ? `, ${total('skipped')} skipped` : '';
console.log(`${total('passed')} passed, ${total('failed')} failed${skipped}`);
process.exitCode = total('failed') > 0 ? 1 : 0;
