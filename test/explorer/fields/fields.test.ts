import { beforeAll, describe, expect, it } from 'vitest';
import { Explorer } from '../explorer.ts';
import { hasRestarts } from '../generate/compose.ts';
import { SHAPES } from '../generate/shapes/index.ts';
import { declaredOptions } from './declared.ts';
import { generatedOptions } from './generated.ts';
import { covers, EXEMPT } from './left-out.ts';
import { withEveryKind } from './manager.ts';

/** The sample has as many seeds as there are shapes, and then grows until it has every option. */
const SCRIPTS_MAX = 1_500;

const ENTRIES = Object.values(EXEMPT).flat();

describe("the explorer's scripts", () => {
  const generated = new Set<string>();
  let declared: string[];
  let missing: string[];

  beforeAll(async () => {
    const explorer = new Explorer();
    declared = [...(await withEveryKind(declaredOptions))];
    missing = declared.filter((option) => !ENTRIES.some((entry) => covers(entry, option)));
    for (const option of generatedOptions(await new Explorer({ isCluster: true }).generate(0)))
      generated.add(option);
    for (let seed = 0; seed < (missing.length > 0 ? SCRIPTS_MAX : SHAPES.length); seed++) {
      // Such a script has the same shapes, and takes much longer to generate.
      if (hasRestarts(seed)) continue;
      for (const option of generatedOptions(await explorer.generate(seed))) generated.add(option);
      missing = missing.filter((option) => !generated.has(option));
    }
  }, 600_000);

  it('have every kind, field and setting that left-out.ts does not list', () => {
    expect(missing).toEqual([]);
  });

  it('have none that it lists', () => {
    expect(
      declared.filter((option) => generated.has(option) && ENTRIES.some((entry) => covers(entry, option))),
    ).toEqual([]);
  });

  it('leave out only what the product still has', () => {
    expect(ENTRIES.filter((entry) => !declared.some((option) => covers(entry, option)))).toEqual([]);
  });
});
