import { describe, expect, it, vi } from 'vitest';
import { MessageClock } from '../../../src/cluster/clocks/message-clock.ts';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';
import { repeatAlone, scaled, seedOr } from '../../support/harness/switches.ts';
import { withoutStacks } from '../stacks.ts';
import { PartitionedWorld } from './world.ts';

const SEEDS = scaled(50);
const FIRST_SEED = seedOr(1);
const SEEDS_OF_A_BUG = 20;
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

describe('a wrong clock in a cluster in which everything goes wrong', () => {
  it(`expires nothing and comes to lead nothing, ${SEEDS} seeds`, async () => {
    if (SEEDS > 1) withoutStacks();
    let confirmed = 0;
    for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
      try {
        const { ledger } = await new PartitionedWorld({ seed, tell, withWrongClock: true }).run();
        confirmed += ledger.history.confirmed;
      } catch (error) {
        throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
      }
    }
    // Faults that let no traffic through would find no bugs.
    if (SEEDS > 1) expect(confirmed).toBeGreaterThan(SEEDS * 30);
  });

  it("finds a planted bug: message time follows the machine's clock", async () => {
    allowInternalErrors(/./);
    const now = Reflect.get(MessageClock.prototype, 'now');
    const bug = vi.spyOn(MessageClock.prototype, 'now').mockImplementation(function (this: MessageClock) {
      return now.call(this) - this.correctionMs;
    });
    const seeds = async (): Promise<void> => {
      for (let seed = 1; seed <= SEEDS_OF_A_BUG; seed++)
        await new PartitionedWorld({ seed, withWrongClock: true }).run();
    };
    await expect(seeds().finally(() => bug.mockRestore())).rejects.toHaveProperty('name', 'Violation');
  });
});
