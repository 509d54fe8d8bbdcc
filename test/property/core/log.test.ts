import * as fc from 'fast-check';
import { describe, it } from 'vitest';
import { assertParameters, inTime, SEED, TIME_BUDGET_MS } from './budget.ts';
import { LogRun } from './log-run.ts';
import { logSteps } from './log-steps.ts';
import { indexVariants } from '../../support/core/tiny-pages.ts';

describe(`logs against their model (seed ${SEED})`, () => {
  it.each(indexVariants(true))(
    'gapless and whole, with their copies, through failing commits and power cuts, with the index %s',
    { timeout: TIME_BUDGET_MS * 2 },
    async (_name, limits) => {
      const property = fc.property(logSteps, async (steps) => {
        const run = new LogRun(limits);
        await inTime(run.start(), 'the start');
        for (const step of steps) await inTime(run.run(step), step);
        await inTime(run.finish(), 'the end');
      });
      await fc.assert(property, assertParameters);
    },
  );
});
