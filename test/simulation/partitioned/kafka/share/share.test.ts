import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../../../../support/harness/internal-errors.ts';
import { repeatAlone, scaled, seedOr, thinned } from '../../../../support/harness/switches.ts';
import { withoutStacks } from '../../../stacks.ts';
import { BUGS } from './bugs.ts';
import { ShareWorld } from './world.ts';

const SEEDS = scaled(24);
const FIRST_SEED = seedOr(1);
const SEEDS_OF_A_BUG = 30;
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

/** The first seed that fails, and why. */
async function firstFailure(): Promise<string> {
  for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) {
    const failure = await new ShareWorld({ seed }).run().then(() => undefined, String);
    if (failure !== undefined) return `seed ${seed}: ${failure}`;
  }
  return `not found in ${SEEDS_OF_A_BUG} seeds`;
}

describe('a share group in a cluster in which everything goes wrong', () => {
  it(`locks each record for one member, and gives none up unseen, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    let exhausted = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        exhausted += (await new ShareWorld({ seed, tell }).run()).shares.exhausted;
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    // Faults that let no traffic through would find no bugs.
    if (SEEDS > 1) expect(exhausted).toBeGreaterThan(SEEDS * 5);
  });

  it.skipIf(SEEDS === 1)('has the same history for the same seed', async () => {
    const historyOf = async (seed: number): Promise<readonly string[]> => {
      const lines: string[] = [];
      await new ShareWorld({ seed, tell: (line) => lines.push(line) }).run();
      return lines;
    };
    expect(await historyOf(FIRST_SEED)).toEqual(await historyOf(FIRST_SEED));
  });

  it.skipIf(SEEDS === 1).each(thinned(BUGS, 4))('shows a planted bug: %s', async (_bug, rule, plant) => {
    allowInternalErrors(/./);
    withoutStacks();
    const undo = plant();
    expect(await firstFailure().finally(undo)).toContain(`Violation: ${rule}: `);
  });
});
