import type { QueueStats } from '../../../core/queue-stats-types.ts';

/**
 * The number of messages that entered a queue. `sent` counts only sends since the broker started,
 * so older and moved messages are inferred from those that are present and those that have left.
 */
export function enqueuedCount({
  sent,
  ready,
  delayed,
  inFlight,
  acknowledged,
  expired,
  deadLettered,
}: QueueStats): number {
  return Math.max(sent, ready + delayed + inFlight + acknowledged + expired + deadLettered);
}
