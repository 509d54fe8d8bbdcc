import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';
import { BUGS } from './bugs.ts';
import { PartitionedWorld } from './world.ts';
import { thinned } from '../../support/harness/switches.ts';

/** A planted bug must show within this many seeds. The rarest shows in one of ten. */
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

/** Returns all events of a seed, and how it ended. */
async function storyOf(seed: number): Promise<readonly string[]> {
  const lines: string[] = [];
  const world = new PartitionedWorld({ seed, tell: (line) => lines.push(line) });
  const end = await world.run().then(({ ledger }) => ledger.history.toString(), String);
  return [...lines, `${world.time.now} ${end}`];
}

// A planted bug may cause any of them.
allowInternalErrors(/./);

describe('the simulation of a cluster with several partitions', () => {
  it('replays a seed that fails, step by step', async () => {
    const undo = BUGS['the high-water mark is not stored with its outbox messages']();
    try {
      const { seed, error } = await firstFailure();
      const story = await storyOf(seed);
      expect(story.at(-1)).toContain(String(error));
      expect(await storyOf(seed)).toEqual(story);
    } finally {
      undo();
    }
  });

  it.each(thinned(Object.entries(BUGS), 4))('finds a planted bug: %s', async (bug, plant) => {
    const undo = plant();
    const { seed, error } = await firstFailure().finally(undo);
    expect(error).toHaveProperty('name', 'Violation');
    console.log(`${bug}: seed ${seed}: ${String(error)}`);
    // Without the bug the seed passes, so the bug was the cause.
    await new PartitionedWorld({ seed }).run();
  });
});
