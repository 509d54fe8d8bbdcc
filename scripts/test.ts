// `npm test`, `test:system`, `test:faults` and `test:terraform`: builds, then runs one suite of vitest.config.ts.
// Further arguments go to vitest. The last line is `N passed, N failed[, N skipped]`.
import { foreignTools } from '../test/support/harness/foreign.js';
import { report } from './counts.js';
import { buildForTests, runVitest } from './vitest.js';

const [suite = '', ...filters] = process.argv.slice(2);

buildForTests();
if (suite === 'system') {
  const missing = foreignTools().flatMap(({ name, found }) => (found === undefined ? [name] : []));
  if (missing.length > 0)
    console.log(`Skipping the tests that need ${missing.join(', ')}. See \`npm run test:setup\`.`);
}

// Tests with real processes wait much of their time, and the long simulations use it.
const runs =
  suite === 'system' && filters.length === 0
    ? [['system:simulation', 'system:process', 'system:clients'], ['system:seeds']]
    : [[`${suite}:*`]];
const run = (projects: readonly string[]) =>
  runVitest([...projects.map((name) => `--project=${name}`), ...filters], {
    sharesTerminal: runs.length > 1,
  });
report(await Promise.all(runs.map(run)));
