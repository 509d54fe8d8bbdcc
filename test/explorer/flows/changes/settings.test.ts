import { beforeAll, describe, expect, it } from 'vitest';
import { changeableOptions } from '../../fields/declared.ts';
import { covers, EXEMPT } from '../../fields/left-out.ts';
import { withEveryKind } from '../../fields/manager.ts';
import { UNCHANGED } from './left-out.ts';
import { SETTINGS } from './settings.ts';

const CHANGED = Object.keys(SETTINGS);
const LEFT_OUT = Object.values(UNCHANGED).flat();

describe('the changes over a backlog', () => {
  let declared: string[];

  beforeAll(async () => {
    declared = await withEveryKind(changeableOptions);
  });

  it('have every option that can change, unless it is left out with a reason', () => {
    const entries = [...CHANGED, ...LEFT_OUT, ...Object.values(EXEMPT).flat()];
    const leaves = declared.filter((option) => !declared.some((inner) => inner.startsWith(`${option}.`)));
    expect(leaves.filter((option) => !entries.some((entry) => covers(entry, option)))).toEqual([]);
  });

  it('name only what the product still has', () => {
    const unknown = [...CHANGED, ...LEFT_OUT].filter(
      (entry) => !declared.some((option) => covers(entry, option)),
    );
    expect(unknown).toEqual([]);
  });
});
