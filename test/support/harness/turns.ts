import { hasWaitingSlices } from '../../../src/base/slices.ts';
import { nextTurn } from '../../../src/base/turn.ts';

/** Waits for this many turns in a row in which no work is paused. How often work pauses depends on the machine's speed. */
export async function quietTurns(count: number): Promise<void> {
  for (let quiet = 0; quiet < count; quiet = hasWaitingSlices() ? 0 : quiet + 1) await nextTurn();
}

/** Moves a clock on until the interval is cleared. It stands still while work is paused, or a short pause would time out connections. */
export function runClockFast(
  clock: { advance(ms: number): void },
  { stepMs, everyMs }: { readonly stepMs: number; readonly everyMs: number },
): NodeJS.Timeout {
  return setInterval(() => {
    if (!hasWaitingSlices()) clock.advance(stepMs);
  }, everyMs);
}

/**
 * Repeats a round trip on a sender's connection until `progress` has stayed the same during three in a row. It suits a sender that, with
 * credit, gets further in each round trip. For one that reports its progress in bursts, send a larger marker behind its data.
 */
export async function untilHeldBack(
  progress: () => number,
  roundTrip: () => Promise<unknown>,
): Promise<void> {
  for (let unchanged = 0; unchanged < 3;) {
    const before = progress();
    await roundTrip();
    unchanged = progress() === before ? unchanged + 1 : 0;
  }
}
