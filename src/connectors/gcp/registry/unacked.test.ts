import { expect, it } from 'vitest';
import { runsHave } from './unacked.ts';

it('finds a sequence in its run, also after a question beyond the last run', () => {
  const has = runsHave([2, 2, 6, 1]);
  expect([1, 2, 3, 4, 6, 9, 3, 5, 2].filter(has)).toEqual([2, 3, 6, 3, 2]);
});
