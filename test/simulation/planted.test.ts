import { describe, expect, it } from 'vitest';
import { allowInternalErrors } from '../support/harness/internal-errors.ts';
import { BUGS } from './bugs.ts';
import { withoutStacks } from './stacks.ts';
import { World } from './world.ts';
import { thinned } from '../support/harness/switches.ts';

/** A planted bug must show within this many seeds. The rarest shows in one of 200. */
const SEEDS_OF_A_BUG = 2000;

// A planted bug may cause any of them.
allowInternalErrors(/./);

describe('the simulation of a cluster', () => {
  it('has the same history for the same seed', async () => {
    const run = async (): Promise<readonly [string, readonly string[]]> => {
      const lines: string[] = [];
      const history = await new World({ seed: 7, tell: (line) => lines.push(line) }).run();
      return [history.toString(), lines];
    };
    expect(await run()).toEqual(await run());
  });

  it.each(thinned(BUGS, 4))('finds a planted bug: %s', async (bug) => {
    withoutStacks();
    for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++) {
      try {
        await new World({ seed, bug }).run();
      } catch (error) {
        expect(error).toHaveProperty('name', expect.stringMatching(/^(Violation|BrokerError)$/));
        console.log(`${bug}: seed ${seed}: ${String(error)}`);
        return;
      }
    }
    expect.fail(`${bug} was not found in ${SEEDS_OF_A_BUG} seeds`);
  });
});
