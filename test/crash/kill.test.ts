import { describe, expect, it } from 'vitest';
import { runKills } from './kills.ts';
import { sampled, scaledTimeout, seedOr } from '../support/harness/switches.ts';

const KILLS = sampled(25);
/** The seed changes daily. A failure in CI can be repeated on the same day, and more seeds are covered over time. */
const SEED = seedOr(Math.floor(Date.now() / 86_400_000));

describe('killed at a random moment', () => {
  it(`loses nothing that was confirmed (seed ${SEED})`, { timeout: scaledTimeout(1_200_000) }, async () => {
    const summary = await runKills({ kills: KILLS, seed: SEED });
    console.log(`${KILLS} kills, seed ${SEED}: ${summary}`);
    expect(summary).not.toBe('');
  });
});
