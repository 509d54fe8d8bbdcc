import type { Holding } from '../../../base/memory/account.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { SLOT_BYTES } from '../state/message-table.ts';
import type { QueueStore } from '../state/queue-store.ts';

// Heap bytes per object, measured with names of typical length and rounded up.
const QUEUE_BYTES = 2048;
export const GROUP_BYTES = 512;
const EXTRAS_BYTES = 160;
const KEPT_MESSAGE_BYTES = 100;
const GROUP_STATE_BYTES = 200;
const DEDUP_ID_BYTES = 700;

/** Estimated memory of message slots, non-durable bodies, channels, dedup ids and the states of groups. */
export function queuesMemoryBytes({ table, directory, dedupIds, groupStates }: QueueStore): number {
  const { groupedQueues, byId } = directory;
  return (
    table.used * SLOT_BYTES +
    table.memory.bytes +
    table.memory.size * KEPT_MESSAGE_BYTES +
    table.extras.size * EXTRAS_BYTES +
    groupedQueues * QUEUE_BYTES +
    (byId.size - groupedQueues) * GROUP_BYTES +
    dedupIds.count * DEDUP_ID_BYTES +
    groupStates.count * GROUP_STATE_BYTES
  );
}

export function describeQueue(queue: GroupedQueue): Holding {
  const { base, ready, inFlight, delayed, members, dedup, settings } = queue;
  const messages = ready + inFlight.size + delayed.count + base.arriving;
  const bytes =
    messages * SLOT_BYTES +
    delayed.count * EXTRAS_BYTES +
    members.size * GROUP_BYTES +
    dedup.size * DEDUP_ID_BYTES +
    (settings.durable ? 0 : queue.bytesInMemory + messages * KEPT_MESSAGE_BYTES);
  return { kind: 'queue', name: base.name, bytes };
}
