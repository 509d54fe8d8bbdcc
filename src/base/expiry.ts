// Everything that deletes data because of its age reads the time through these functions, so that a cluster whose clocks disagree can
// suspend it. Delays, leases and timeouts delete nothing, and go on.
import type { Clock } from './clock.ts';

const RECHECK_MS_MIN = 1_000;
const RECHECK_MS_MAX = 60_000;

/** The time to compare with an expiry deadline. While expiry is suspended, it is before every deadline. */
export function expiryTime(clock: Clock, now = clock.now()): number {
  return clock.expirySuspendedAt === undefined ? now : 0;
}

/** When to check an expiry deadline. During a suspension the checks back off, because ever more deadlines are overdue. */
export function expiryCheckAt(clock: Clock, deadline: number): number {
  if (clock.expirySuspendedAt === undefined) return deadline;
  const now = clock.now();
  const pauseMs = Math.min(Math.max(now - clock.expirySuspendedAt, RECHECK_MS_MIN), RECHECK_MS_MAX);
  return Math.max(deadline, now + pauseMs);
}
