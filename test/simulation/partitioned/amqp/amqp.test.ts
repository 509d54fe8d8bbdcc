import { describe, expect, it } from 'vitest';
import { repeatAlone, sampled, seedOr } from '../../../support/harness/switches.ts';
import { withoutStacks } from '../../stacks.ts';
import { RARE_STATES } from './rules.ts';
import { AmqpWorld } from './world.ts';

/** Each takes about two seconds. */
const SEEDS = sampled(65);
/** Fewer seeds need not reach every rare state. */
const SEEDS_MIN = 15;
/** Any change of the product gives the seeds other histories, so a few more run while a rare state is missing. */
const SEEDS_MAX = SEEDS < SEEDS_MIN ? SEEDS : SEEDS + 45;
const FIRST_SEED = seedOr(1);
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('AMQP in a cluster whose nodes restart, fail and return', () => {
  it(`keeps its guarantees, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    const unreached = new Set(RARE_STATES);
    for (let seed = FIRST_SEED; seed < FIRST_SEED + (unreached.size > 0 ? SEEDS_MAX : SEEDS); seed++) {
      try {
        const { reached } = await new AmqpWorld({ seed, tell }).run();
        for (const state of reached.keys()) unreached.delete(state);
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    if (SEEDS >= SEEDS_MIN) expect([...unreached]).toEqual([]);
  });

  it.skipIf(SEEDS === 1)('gives the same history for the same seed', async () => {
    const historyOf = async (seed: number): Promise<readonly string[]> => {
      const lines: string[] = [];
      await new AmqpWorld({ seed, tell: (line) => lines.push(line) }).run();
      return lines;
    };
    expect(await historyOf(FIRST_SEED)).toEqual(await historyOf(FIRST_SEED));
  });
});
