import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';
import { repeatAlone, scaled, seedOr } from '../../support/harness/switches.ts';
import { withoutStacks } from '../stacks.ts';
import { OUTAGE_BUGS } from './bugs.ts';
import { PartitionedWorld } from './world.ts';

const SEEDS = scaled(24);
const SEEDS_OF_A_BUG = 60;
const FIRST_SEED = seedOr(1);
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('a cluster whose controller has no leader', () => {
  it(`serves all other partitions, and keeps confirmed changes, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        await new PartitionedWorld({ seed, tell, withOutage: true }).run();
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
  });

  it.each(OUTAGE_BUGS)('finds a planted bug: %s', async (_, violation, plant) => {
    allowInternalErrors(/./);
    const undo = plant();
    const seeds = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++)
        await new PartitionedWorld({ seed, withOutage: true }).run();
    };
    await expect(seeds().finally(undo)).rejects.toThrow(violation);
  });
});
