import { describe, expect, it } from 'vitest';
import { withoutStacks } from '../stacks.js';
import { PartitionedWorld } from './world.js';

/** A seed takes as long as several with one partition: so it gets a share of their number, unless it is given one of its own. */
const SHARE = 1 / 40;
const SEEDS_MIN = 10;
const { POLYMQ_SIMULATION_SEEDS = 0, POLYMQ_PARTITIONED_SEEDS, POLYMQ_SIMULATION_SEED = 1 } = process.env;
const SEEDS = Number(
  POLYMQ_PARTITIONED_SEEDS ?? Math.max(SEEDS_MIN, Math.floor(Number(POLYMQ_SIMULATION_SEEDS) * SHARE)),
);
const FIRST_SEED = Number(POLYMQ_SIMULATION_SEED);
/** A seed that runs alone says what happens. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('a cluster with several partitions in which everything goes wrong', () => {
  it(`keeps its promises, ${SEEDS} seeds`, { timeout: 60_000 + SEEDS * 5_000 }, async () => {
    if (SEEDS > 1) withoutStacks();
    const total = { confirmed: 0, acknowledged: 0, moved: 0, remade: 0 };
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        const { ledger, remakes } = await new PartitionedWorld({ seed, tell }).run();
        total.confirmed += ledger.history.confirmed;
        total.acknowledged += ledger.history.acknowledged;
        total.moved += ledger.moved;
        total.remade += remakes.rounds;
      } catch (error) {
        const again = `POLYMQ_SIMULATION_SEED=${seed} POLYMQ_PARTITIONED_SEEDS=1`;
        throw new Error(`seed ${seed} (${again} runs it alone)`, { cause: error });
      }
    }
    // Trouble that lets nothing through would find nothing.
    if (SEEDS < SEEDS_MIN) return;
    expect(total.confirmed).toBeGreaterThan(SEEDS * 50);
    expect(total.acknowledged).toBeGreaterThan(SEEDS * 50);
    expect(total.moved).toBeGreaterThan(SEEDS * 3);
    expect(total.remade).toBeGreaterThan(SEEDS * 2);
  });
});
