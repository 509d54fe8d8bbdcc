import type { Clock, Timer } from './clock.ts';

/** The last part of a timeout, in which the process reads what arrived while it was frozen. */
const CATCH_UP_MS_MAX = 1_000;
const CATCH_UP_SHARE = 1 / 4;

/**
 * Like `clock.after`, for a timeout that input from a peer ends. After a freeze of the process, Node runs overdue timers before it reads
 * any socket, so a single timer would blame the peer for input that is waiting. A second timer therefore measures the timeout's last part.
 */
export function peerTimeout(clock: Clock, timeoutMs: number, expire: () => void): Timer {
  const catchUpMs = Math.min(Math.floor(timeoutMs * CATCH_UP_SHARE), CATCH_UP_MS_MAX);
  let timer = clock.after(timeoutMs - catchUpMs, () => {
    timer = clock.after(catchUpMs, expire);
  });
  return { cancel: () => timer.cancel() };
}
