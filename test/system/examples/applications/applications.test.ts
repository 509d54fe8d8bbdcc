import { expect, it } from 'vitest';
import { EXAMPLES } from './examples.ts';
import { canRun, RUN_MS_MAX, runExample } from './run-example.ts';

// `npm run test:extended -- examples` runs those in other languages, whose kits test/system/kits tests.
for (const example of EXAMPLES.filter(({ name }) => name === 'node')) {
  it.runIf(canRun(example))(
    `the tests of examples/testing/${example.name} pass`,
    { timeout: RUN_MS_MAX },
    () => {
      const { exitCode, passed, output } = runExample(example, { rounds: 1, seed: 1 });
      expect(exitCode, output).toBe(0);
      expect(passed, output).toHaveLength(example.testCount);
    },
  );
}
