import { describe, expect, it } from 'vitest';
import { withoutStacks } from '../stacks.ts';
import { PartitionedWorld } from './world.ts';
import { repeatAlone, scaled, seedOr } from '../../support/harness/switches.ts';

/** Fewer than with one partition, because each takes a fifth of a second. */
const SEEDS = scaled(250);
const SEEDS_MIN = 10;
const FIRST_SEED = seedOr(1);
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('a cluster with several partitions in which everything goes wrong', () => {
  it(`keeps its guarantees, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    const total = { confirmed: 0, acknowledged: 0, moved: 0, remade: 0, overdue: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        const { ledger, remakes, inTime } = await new PartitionedWorld({ seed, tell }).run();
        total.confirmed += ledger.history.confirmed;
        total.acknowledged += ledger.history.acknowledged;
        total.moved += ledger.moved;
        total.remade += remakes.rounds;
        total.overdue += inTime.overdue;
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    // Faults that let no traffic through would find no bugs.
    if (SEEDS < SEEDS_MIN) return;
    expect(total.confirmed).toBeGreaterThan(SEEDS * 50);
    expect(total.acknowledged).toBeGreaterThan(SEEDS * 50);
    expect(total.moved).toBeGreaterThan(SEEDS * 3);
    expect(total.overdue).toBeGreaterThan(SEEDS / 4);
    expect(total.remade).toBeGreaterThan(SEEDS * 2);
  });
});
