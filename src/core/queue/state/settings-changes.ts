/* What new settings of a queue do to the messages that it already has. Replay does the same. */
import type { QueueSettings } from '../../queue-types.ts';
import type { GroupedQueue } from './grouped-queue.ts';
import { boundDelay, raiseDelays } from './ordered-delays.ts';
import type { QueueStore } from './queue-store.ts';
import { allSlotsOf } from './sequence-index.ts';

export function applySettings(store: QueueStore, groupedQueue: GroupedQueue, settings: QueueSettings): void {
  const isDelayRaised =
    settings.orderedDelayRaisedAt !== undefined &&
    (settings.orderedDelayMsMax ?? 0) > (groupedQueue.settings.orderedDelayMsMax ?? 0);
  restartDeliveryCounts(store, groupedQueue, settings);
  const { expiry } = groupedQueue;
  const normal = groupedQueue.settings.ordering?.normal;
  store.directory.setSettings(groupedQueue, settings);
  const hasOtherFronts =
    expiry !== undefined && (groupedQueue.expiry !== expiry || settings.ordering?.normal !== normal);
  if (isDelayRaised) raiseDelays(store, groupedQueue);
  // A lowered length limit also applies to existing messages.
  for (const member of groupedQueue.members) store.noteGrown(member);
  // Check retention soon, whatever the previous period was.
  if (settings.retentionMs > 0 && groupedQueue.ready > 0) store.retention.set(groupedQueue.base.id, 0);
  else store.retention.remove(groupedQueue.base.id);
  if (settings.retentionMs > 0 || hasOtherFronts) armLives(store, groupedQueue);
  if (settings.orderedDelayMsMax === undefined) return;
  for (let slot = groupedQueue.delayed.head, next = -1; slot >= 0; slot = next) {
    next = store.table.next(slot);
    boundDelay(store, store.queueOf(slot), slot);
  }
}

/** Call it before the queue gets `settings`. See `DeadLetterSettings.ignoresEarlierDeliveries`. */
function restartDeliveryCounts(store: QueueStore, queue: GroupedQueue, settings: QueueSettings): void {
  const hasLimit = queue.settings.deadLetter?.maxReceiveCount !== undefined;
  if (hasLimit || settings.deadLetter?.ignoresEarlierDeliveries !== true) return;
  for (const slot of allSlotsOf(store, queue)) store.table.uncountAll(slot);
}

/** Sets the deadlines of the ready messages again. */
function armLives(store: QueueStore, queue: GroupedQueue): void {
  const { table } = store;
  for (const member of queue.members)
    for (const list of member.lists)
      for (let slot = list.head; slot >= 0; slot = table.next(slot)) store.armLife(queue, slot);
}
