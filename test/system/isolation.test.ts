import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { caseName } from '../../bench/isolation/case.js';
import { CASES } from '../../bench/isolation/cases/index.js';
import { measure, missedLimits } from '../../bench/isolation/measure.js';
import { Stage } from '../../bench/isolation/stage.js';

describe('a bystander on every protocol sees no error, and counted memory is bounded and released', () => {
  let stage: Stage;
  beforeAll(async () => {
    stage = new Stage({ bystanders: [...new Set(CASES.map(({ protocol }) => protocol))], isSmall: true });
    await stage.start();
  });
  afterAll(() => stage.stop());

  it.each(CASES.filter(({ isInMix }) => isInMix !== true).map((each) => [caseName(each), each] as const))(
    '%s',
    async (_name, each) => {
      expect(missedLimits(await measure(stage, each), true)).toEqual([]);
    },
  );
});
