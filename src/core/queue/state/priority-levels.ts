/*
 * A queue has a list of ready messages for each level. Without `QueueSettings.ordering`, the level is the priority. With it, level 0 is
 * the normal priority, and the lower priorities have the levels from 1 on. So a backlog keeps its place when a queue gets that setting.
 */
import type { QueueSettings } from '../../queue-types.js';

/** With `ordering`, the level of requeued messages. It is above every priority. */
export const REQUEUED_LEVEL = 32;

export function levelOf(
  { maxPriority, ordering, groupKey }: QueueSettings,
  given: number | undefined,
): number {
  if (groupKey !== undefined) return 0;
  if (ordering === undefined) return maxPriority === 0 ? 0 : Math.min(given ?? 0, maxPriority);
  const { lowest, normal, highest } = ordering;
  const priority = Math.max(lowest, Math.min(given ?? normal, highest));
  return priority === normal ? 0 : priority < normal ? priority + 1 : priority;
}
