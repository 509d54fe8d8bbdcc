import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { caseName } from '../../bench/isolation/case.ts';
import { CASES } from '../../bench/isolation/cases/index.ts';
import { measure, missedLimits } from '../../bench/isolation/measure.ts';
import { Stage } from '../../bench/isolation/stage.ts';
import { SCALE, thinned } from '../support/harness/switches.ts';

/** The mix of all hoarders takes as long as the other cases together, so only the extended suite runs it. */
const CHOSEN = CASES.filter(
  (each) => each.isInMix !== true && (SCALE >= 1 || !caseName(each).endsWith('/mix')),
);

describe('a bystander on every protocol sees no error, and counted memory is bounded and released', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = new Stage({ bystanders: [...new Set(CASES.map(({ protocol }) => protocol))], isSmall: true });
    await stage.start();
  });
  afterAll(() => stage.stop());

  it.each(thinned(CHOSEN, 3).map((each) => [caseName(each), each] as const))('%s', async (_name, each) => {
    expect(missedLimits(await measure(stage, each), true)).toEqual([]);
  });
});
