import { it } from 'vitest';
import { repeatAlone, scaled, seedOr } from '../../../support/harness/switches.ts';
import { StartAndStop } from './start-and-stop.ts';

const SEEDS = scaled(25);
const FIRST_SEED = seedOr(1);
/** A seed that runs alone prints its events. */
const tell = SEEDS === 1 ? (line: string): void => void process.stdout.write(`${line}\n`) : undefined;

it(`finishes a node's start and stop during faults, ${SEEDS} seeds`, async () => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      await new StartAndStop({ seed, tell }).run();
    } catch (error) {
      throw new Error(`seed ${seed} (${repeatAlone(seed)} runs it alone)`, { cause: error });
    }
  }
});
