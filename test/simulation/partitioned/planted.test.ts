import { describe, expect, it } from 'vitest';
import { BUGS } from './bugs.js';
import { PartitionedWorld } from './world.js';

/** Seeds in which a planted mistake has to show: the rarest does in one of ten. */
const SEEDS_OF_A_BUG = 200;

/** The first seed that fails, and why. */
async function firstFailure(): Promise<{ seed: number; error: unknown }> {
  for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) {
    try {
      await new PartitionedWorld({ seed }).run();
    } catch (error) {
      return { seed, error };
    }
  }
  return expect.fail(`not found in ${SEEDS_OF_A_BUG} seeds`);
}

/** All that happens in a seed, and how it ends. */
async function storyOf(seed: number): Promise<readonly string[]> {
  const lines: string[] = [];
  const world = new PartitionedWorld({ seed, tell: (line) => lines.push(line) });
  const end = await world.run().then(({ ledger }) => ledger.history.toString(), String);
  return [...lines, `${world.time.now} ${end}`];
}

describe('the simulation of a cluster with several partitions', { timeout: 120_000 }, () => {
  it('replays a seed that fails, step by step', async () => {
    const undo = BUGS['the mark is not in the entry of its letters']();
    try {
      const { seed, error } = await firstFailure();
      const story = await storyOf(seed);
      expect(story.at(-1)).toContain(String(error));
      expect(await storyOf(seed)).toEqual(story);
    } finally {
      undo();
    }
  });

  it.each(Object.entries(BUGS))('finds a planted mistake: %s', async (bug, plant) => {
    const undo = plant();
    const { seed, error } = await firstFailure().finally(undo);
    expect(error).toHaveProperty('name', 'Violation');
    console.log(`${bug}: seed ${seed}: ${String(error)}`);
    // It is the mistake that was found, and not something else.
    await new PartitionedWorld({ seed }).run();
  });
});
