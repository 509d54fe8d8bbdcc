// `npm test`, `test:system`, `test:simulation`, `test:faults` and `test:terraform`: builds, then runs one suite of
// vitest.config.ts. Further arguments go to vitest. The last line is `N passed, N failed[, N skipped]`.
import { foreignTools } from '../test/support/harness/foreign.js';
import { report } from './counts.js';
import { buildForTests, runVitest } from './vitest.js';

const [suite = '', ...filters] = process.argv.slice(2);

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
