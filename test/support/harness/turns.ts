import { hasWaitingSlices } from '../../../src/base/slices.js';
import { nextTurn } from '../../../src/base/turn.js';

/** Waits for this many turns in a row in which no work is paused. How often work pauses depends on the machine's speed. */
export async function quietTurns(count: number): Promise<void> {
  for (let quiet = 0; quiet < count; quiet = hasWaitingSlices() ? 0 : quiet + 1) await nextTurn();
}
