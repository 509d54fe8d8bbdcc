import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../../../support/harness/internal-errors.ts';
import { withoutStacks } from '../../stacks.ts';
import { BUGS, plantEagerHandOver } from './bugs.ts';
import { Turns } from './workloads/turns.ts';
import { WaitingConsumers } from './workloads/waiting-consumers.ts';
import { AmqpWorld, weatherOf } from './world.ts';
import { thinned } from '../../../support/harness/switches.ts';

const SEEDS_OF_A_BUG = 200;

function run(seed: number): Promise<unknown> {
  return new AmqpWorld({ seed, only: WaitingConsumers }).run();
}

/**
 * The seeds that fail, up to the first that breaks one of these rules. A bug may break others before that.
 * Planned work loses nothing that a leader has dispatched, so its seeds are left out.
 */
async function failingSeeds(rules: RegExp): Promise<number[]> {
  const seeds: number[] = [];
  for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) {
    try {
      if (weatherOf(seed) !== 'planned') await run(seed);
    } catch (error) {
      console.log(`seed ${seed}: ${String(error)}`);
      seeds.push(seed);
      if (rules.test(String(error))) return seeds;
    }
  }
  return expect.fail(`not found in ${SEEDS_OF_A_BUG} seeds`);
}

// A planted bug may cause any of them.
allowInternalErrors(/./);

describe('the simulation of AMQP in a cluster', () => {
  it.each(thinned(BUGS, 4))('finds a planted bug: %s', async (_bug, rules, plant) => {
    withoutStacks();
    const undo = plant();
    const seeds = await failingSeeds(rules).finally(undo);
    // Without the bug the seeds pass, so the bug was the cause.
    for (const seed of seeds) await run(seed);
  });

  it('finds a successor that starts before its predecessor’s messages are back', async () => {
    withoutStacks();
    const undo = plantEagerHandOver();
    const runAll = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) await new AmqpWorld({ seed, only: Turns }).run();
    };
    await expect(runAll().finally(undo)).rejects.toThrow(/^order at a hand-over: /);
  });
});
