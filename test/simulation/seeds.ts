import { describe, expect, it } from 'vitest';
import { withoutStacks } from './stacks.ts';
import { World } from './world.ts';
import { repeatAlone, scaled, seedOr } from '../support/harness/switches.ts';

/** At scale 1, as many as the planted bugs need. */
const SEEDS = scaled(2_000);
const FIRST_SEED = seedOr(1);

/** Every second seed, so that two files share the work of two cores. */
export function simulationOfSeeds(half: 0 | 1): void {
  const seeds = Array.from({ length: SEEDS }, (_, i) => FIRST_SEED + i).filter((_, i) => i % 2 === half);

  describe.skipIf(seeds.length === 0)('a cluster in which everything goes wrong', () => {
    it(`keeps its guarantees, ${seeds.length} seeds`, async () => {
      if (SEEDS > 1) withoutStacks();
      const total = { confirmed: 0, delivered: 0, leaders: 0 };
      for (const seed of seeds) {
        try {
          const { confirmed, delivered, leaders } = await new World({ seed }).run();
          total.confirmed += confirmed;
          total.delivered += delivered;
          total.leaders += leaders.size;
        } catch (error) {
          throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
        }
      }
      // Faults that let no traffic through would find no bugs.
      expect(total.confirmed).toBeGreaterThan(seeds.length * 5);
      expect(total.delivered).toBeGreaterThan(seeds.length * 5);
      expect(total.leaders).toBeGreaterThanOrEqual(seeds.length);
    });
  });
}
