/*
 * A queue has a list of ready messages for each level. Without `QueueSettings.ordering`, the level is the priority. With it, level 0 is
 * the normal priority, and the lower priorities have the levels from 1 on. So a backlog keeps its place when a queue gets that setting.
 */
import type { QueueSettings } from '../../queue-types.ts';
import type { Queue } from './queue.ts';
import { slotsBySequence, slotsOf } from './slot-list.ts';

/** With `ordering`, the level of requeued messages. It is above every priority. */
export const REQUEUED_LEVEL = 32;

/**
 * The level at which a message of this priority is stored. A `groupKey` does not change the level, because the setting can
 * be removed while the message waits. See `Queue.ignoresPriorities`.
 */
export function levelOf({ maxPriority, ordering }: QueueSettings, given: number | undefined): number {
  if (ordering === undefined) return maxPriority === 0 ? 0 : Math.min(given ?? 0, maxPriority);
  const { lowest, normal, highest } = ordering;
  const priority = Math.max(lowest, Math.min(given ?? normal, highest));
  return priority === normal ? 0 : priority < normal ? priority + 1 : priority;
}

/**
 * The priority that a level stands for. Undefined for level 0, which messages without a priority have, and for the level of
 * requeued messages, which hides their priority.
 */
export function priorityAt({ ordering }: QueueSettings, level: number): number | undefined {
  if (level === 0 || (ordering !== undefined && level === REQUEUED_LEVEL)) return undefined;
  return ordering !== undefined && level <= ordering.normal ? level - 1 : level;
}

/** The ready messages of a queue or of one group, in the order in which they reach its front. */
export function* readyInOrder(member: Queue): Generator<number> {
  const { table, settings } = member.groupedQueue;
  if (!member.ignoresPriorities) {
    for (const list of member.listsByPriority) yield* slotsOf(table, list);
    return;
  }
  const { lists } = member;
  const requeued = settings.ordering && lists[REQUEUED_LEVEL];
  if (requeued !== undefined) yield* slotsOf(table, requeued);
  yield* slotsBySequence(
    table,
    lists.filter((list) => list !== requeued),
  );
}
