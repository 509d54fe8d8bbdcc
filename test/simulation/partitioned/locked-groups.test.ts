import { describe, expect, it, vi } from 'vitest';
import { Recovery } from '../../../src/core/recovery/recovery.ts';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';
import { repeatAlone, scaled, seedOr } from '../../support/harness/switches.ts';
import { withoutStacks } from '../stacks.ts';
import { PartitionedWorld } from './world.ts';

/** A single seed may park no message, so even CI's share of these must be several. */
const SEEDS = scaled(50);
const FIRST_SEED = seedOr(1);
const SEEDS_OF_A_BUG = 20;
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('locked groups in a cluster in which everything goes wrong', () => {
  it(`processes each message once and in order, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    const total = { processed: 0, parked: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        const { lockedGroups } = await new PartitionedWorld({ seed, tell, withLocks: true }).run();
        total.processed += lockedGroups!.processed.length;
        total.parked += lockedGroups!.parked;
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    // Faults that let no traffic through would find no bugs.
    if (SEEDS === 1) return;
    expect(total.processed).toBeGreaterThan(SEEDS * 10);
    expect(total.parked).toBeGreaterThan(SEEDS);
  });

  it('finds a planted bug: replay forgets the states of groups', async () => {
    allowInternalErrors(/./);
    const bug = vi.spyOn(Recovery.prototype, 'groupState').mockReturnValue();
    const seeds = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++)
        await new PartitionedWorld({ seed, withLocks: true }).run();
    };
    // A group then has an older state, whose bytes may already be discarded.
    const symptoms = /but the states have|^state of .* the journal does not contain that range/;
    await expect(seeds().finally(() => bug.mockRestore())).rejects.toThrow(symptoms);
  });
});
