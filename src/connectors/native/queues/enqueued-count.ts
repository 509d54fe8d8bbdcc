import type { QueueStats } from '../../../core/queue-types.js';

/**
 * Messages that came into a queue. Sends are counted since the start of the broker; what came before it, or was moved here,
 * is known by what is there and what has left.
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
