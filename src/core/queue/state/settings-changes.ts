/* What new settings of a queue do to the messages that it already has. Replay does the same. */
import type { QueueSettings } from '../../queue-types.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import { allSlotsOf } from './sequence-index.ts';

type Store = Parameters<typeof allSlotsOf>[0];

/** Call it before the queue gets `settings`. See `DeadLetterSettings.ignoresEarlierDeliveries`. */
export function restartDeliveryCounts(store: Store, queue: GroupedQueue, settings: QueueSettings): void {
  const hasLimit = queue.settings.deadLetter?.maxReceiveCount !== undefined;
  if (hasLimit || settings.deadLetter?.ignoresEarlierDeliveries !== true) return;
  for (const slot of allSlotsOf(store, queue)) store.table.uncountAll(slot);
}

/** Sets the deadlines of the ready messages again. */
export function armLives(
  store: Store & { armLife(queue: GroupedQueue, slot: number): void },
  queue: GroupedQueue,
): void {
  const { table } = store;
  for (const member of queue.members)
    for (const list of member.lists)
      for (let slot = list.head; slot >= 0; slot = table.next(slot)) store.armLife(queue, slot);
}
