import type { CoreContext } from '../core-context.js';

/** The clocks of two healthy cluster nodes may differ by this much. */
const SKEW_MS_MAX = 10_000;

/**
 * Call after a replay. A lease that began in the future was granted by a clock that was ahead, and would hide its message until this clock
 * gets there. Each lease that was running then gets the time that it had left. Nothing is recorded, because the next replay does the same.
 */
export function correctFutureLeases({ queues, clock, log }: CoreContext): void {
  const { latestLeaseAt, deadlines } = queues;
  const aheadMs = latestLeaseAt - clock.now();
  if (aheadMs <= SKEW_MS_MAX) return;
  queues.latestLeaseAt -= aheadMs;
  let leases = 0;
  for (const { isGroup, groupedQueue } of queues.byId.values()) {
    if (isGroup) continue;
    for (const slot of groupedQueue.inFlight.values()) {
      const deadline = deadlines.of(slot) ?? 0;
      // That clock would have ended this lease, so a later leader granted it.
      if (deadline < latestLeaseAt - SKEW_MS_MAX) continue;
      queues.extend(slot, deadline - aheadMs);
      leases++;
    }
  }
  if (leases > 0)
    log.warn('Corrected message leases that were granted by a clock ahead of this one', { leases, aheadMs });
}
