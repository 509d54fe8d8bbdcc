/* Checks the counts that a checkpoint is about to store. It stores them unsigned, so a negative one would come back as billions. */
import type { EventLog } from '../log/event-log.ts';
import type { OnViolation } from '../ports/invariants.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';

export function assertQueueCounts({ base, delayed, members }: GroupedQueue, violated: OnViolation): void {
  check(delayed.count, 'delayed messages', base.name, violated);
  for (const { name, delayedCount, readyBytes, lists } of members) {
    check(delayedCount, 'delayed messages', name, violated);
    check(readyBytes, 'ready bytes', name, violated);
    for (const list of lists) check(list.count, 'ready messages', name, violated);
  }
}

export function assertLogCounts(logs: Iterable<EventLog>, violated: OnViolation): void {
  for (const { name, index } of logs) check(index.end - index.first, 'events', name, violated);
}

function check(count: number, what: string, channel: string, violated: OnViolation): void {
  if (count < 0) violated(`'${channel}' has ${count} ${what}`);
}
