import type { CoreContext } from '../core-context.ts';
import type { DropReason } from '../drop-reasons.ts';
import type { EventLog } from './event-log.ts';

const sizeOf = (log: EventLog): number => (log.deleted ? 0 : log.endKey - log.firstKey);

/**
 * Runs `remove`, and counts the events or offsets that it takes out of a log. They are not traced, because their ids would have to be
 * read from the store. A topic's log counts nothing, because its subscriptions keep their own copies.
 */
export function countLogDrops(
  { events }: CoreContext,
  log: EventLog,
  reason: DropReason,
  remove: () => void,
): void {
  const before = sizeOf(log);
  remove();
  const count = before - sizeOf(log);
  if (count > 0 && events.placeOf(log, 'log')?.view.hasTopics === false) events.countDrops(reason, count);
}
