import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { FencedStream } from './stream.ts';

/** Publishes wait during a move. An earlier one would lengthen the pause of a take-over, whose claims and waiting calls must be stored. */
const FIRST_MS = 1_500;
const RETRY_MS = 3_000;
const SETTLED_MS = 30_000;

/**
 * Keeps the stream's NATS leader on this node's server, so that a failed host pauses only the partitions that it led. Each attempt that
 * does not last doubles the time to the next.
 */
export function keepLeaderPlaced(stream: Pick<FencedStream, 'placeLeader'>, clock: Clock): Timer {
  let attempts = 0;
  let isCancelled = false;
  const check = async (): Promise<void> => {
    const placed = (await stream.placeLeader?.()) ?? 'settled';
    if (isCancelled) return;
    if (placed === 'attempted') attempts++;
    else if (placed === 'settled') attempts = Math.max(0, attempts - 1);
    const delayMs = placed === 'settled' ? SETTLED_MS : RETRY_MS * 2 ** attempts;
    timer = realTime(clock).after(delayMs, () => void check());
  };
  let timer = realTime(clock).after(FIRST_MS, () => void check());
  return {
    cancel: () => {
      isCancelled = true;
      timer.cancel();
    },
  };
}
