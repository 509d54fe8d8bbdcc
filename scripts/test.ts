// `npm test`, `test:system`, `test:simulation`, `test:faults` and `test:terraform`: builds, then runs one suite of
// vitest.config.ts. `--connector NAME` selects one connector's files, and further arguments go to vitest.
// The last line is `N passed, N failed[, N skipped]`.
import { foreignTools } from '../test/support/harness/foreign.ts';
import { root } from './compile.js';
import { expandConnectors, listTestFiles } from './connector-tests.ts';
import { report } from './counts.ts';
import { buildForTests, runVitest } from './vitest.ts';

function readFilters(args: readonly string[]): readonly string[] {
  try {
    return expandConnectors(args, listTestFiles(root));
  } catch (error) {
    console.error((error as Error).message);
    process.exit(2);
  }
}

const [suite = '', ...args] = process.argv.slice(2);
const filters = readFilters(args);

buildForTests();
if (suite === 'system' || suite === 'extended') {
  const missing = foreignTools(suite === 'extended').flatMap(({ name, found }) =>
    found === undefined ? [name] : [],
  );
  if (missing.length > 0)
    console.log(
      `Skipping the tests that need ${missing.join(', ')}. See \`npm run test:setup -- --extended\`.`,
    );
}

report([await runVitest([`--project=${suite}:*`, ...filters])]);
