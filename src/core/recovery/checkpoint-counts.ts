import type { EventLog } from '../log/event-log.ts';
import type { OnViolation } from '../ports/invariants.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';

/** Checks the counts that a checkpoint is about to store. It stores them unsigned, so a negative one would come back as billions. */
export function assertCounts(
  groupedQueues: readonly GroupedQueue[],
  logs: Iterable<EventLog>,
  violated: OnViolation,
): void {
  const check = (count: number, what: string, channel: string): void => {
    if (count < 0) violated(`'${channel}' has ${count} ${what}`);
  };
  for (const { base, delayed, members } of groupedQueues) {
    check(delayed.count, 'delayed messages', base.name);
    for (const { name, delayedCount, readyBytes, lists } of members) {
      check(delayedCount, 'delayed messages', name);
      check(readyBytes, 'ready bytes', name);
      for (const list of lists) check(list.count, 'ready messages', name);
    }
  }
  for (const { name, index } of logs) check(index.end - index.first, 'events', name);
}
