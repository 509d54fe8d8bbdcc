import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../../../support/harness/internal-errors.js';
import { withoutStacks } from '../../stacks.js';
import { BUGS } from './bugs.js';
import { WaitingConsumers } from './workloads/waiting-consumers.js';
import { AmqpWorld, weatherOf } from './world.js';

const SEEDS_OF_A_BUG = 200;

function run(seed: number): Promise<unknown> {
  return new AmqpWorld({ seed, only: WaitingConsumers }).run();
}

/** Planned work loses nothing that a leader has dispatched, so its seeds are left out. */
async function firstFailure(): Promise<{ seed: number; error: unknown }> {
  for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) {
    try {
      if (weatherOf(seed) !== 'planned') await run(seed);
    } catch (error) {
      return { seed, error };
    }
  }
  return expect.fail(`not found in ${SEEDS_OF_A_BUG} seeds`);
}

// A planted bug may cause any of them.
allowInternalErrors(/./);

describe('the simulation of AMQP in a cluster', () => {
  it.each(BUGS)('finds a planted bug: %s', async (bug, rules, plant) => {
    withoutStacks();
    const undo = plant();
    const { seed, error } = await firstFailure().finally(undo);
    console.log(`${bug}: seed ${seed}: ${String(error)}`);
    expect(String(error)).toMatch(rules);
    // Without the bug the seed passes, so the bug was the cause.
    await run(seed);
  });
});
