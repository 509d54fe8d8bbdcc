import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { caseName } from '../../bench/isolation/case.js';
import { CASES } from '../../bench/isolation/cases/index.js';
import { measure, missedLimits } from '../../bench/isolation/measure.js';
import { Rig } from '../../bench/isolation/rig.js';

describe('a bystander on every protocol sees no error, and counted memory is bounded and released', () => {
  let rig: Rig;
  beforeAll(async () => {
    rig = new Rig({ bystanders: [...new Set(CASES.map(({ protocol }) => protocol))], isSmall: true });
    await rig.start();
  });
  afterAll(() => rig.stop());

  it.each(CASES.filter(({ isInMix }) => isInMix !== true).map((each) => [caseName(each), each] as const))(
    '%s',
    async (_name, each) => {
      expect(missedLimits(await measure(rig, each), true)).toEqual([]);
    },
  );
});
