import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { assertParameters, inTime, RUNS, SEED, TIME_BUDGET_MS } from './budget.ts';
import { CommitRun } from './commit-run.ts';
import { commitSteps } from './commit-steps.ts';

const options = fc.record({ isCold: fc.boolean(), isRouted: fc.boolean(), hasDedup: fc.boolean() });

describe(`commits, parked messages and group locks against their model (seed ${SEED})`, () => {
  it(
    'keeps a commit whole through failed writes, compaction, exports and a crash between any two entries',
    { timeout: TIME_BUDGET_MS * 2 },
    async () => {
      const property = fc.property(options, commitSteps, async (given, steps) => {
        const run = new CommitRun(given);
        await inTime(run.start(), 'the start');
        for (const step of steps) await inTime(run.run(step), step);
        await inTime(run.finish(), 'the end');
      });
      // Each run starts many brokers, so it has a quarter of the usual number.
      await fc.assert(property, { ...assertParameters, numRuns: Math.ceil(RUNS / 4) });
    },
  );
});
