import { interruptAfterTimeLimit } from 'fast-check';
import { scaled, seedOr } from '../../support/harness/switches.ts';

/** The run count and seed of the property tests. The seed is fixed, so that only a code change can make a test fail. */
export const RUNS = scaled(150);
export const SEED = seedOr(20261130);
/** A manual run with more runs may take as long as it needs. */
export const TIME_BUDGET_MS = Math.max(60_000, RUNS * 400);

/** No step waits for real time, so one that takes longer than this is hanging. */
const STEP_MS_MAX = 3_000;

export const assertParameters = {
  numRuns: RUNS,
  seed: SEED,
  plugins: [interruptAfterTimeLimit(TIME_BUDGET_MS)],
};

export async function inTime(done: Promise<void>, step: object | string): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`hangs: ${JSON.stringify(step)}`)), STEP_MS_MAX);
  });
  await Promise.race([done, late]).finally(() => clearTimeout(timer));
}
