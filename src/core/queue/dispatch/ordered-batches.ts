import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { OrderedBatch } from '../state/queue.ts';
import type { QueueStore } from '../state/queue-store.ts';

/** The lease of a message whose acknowledgement waits for an earlier message is renewed for this long whenever it ends. */
const WAITING_ACK_LEASE_MS = 10_000;

export function orderedBatch(sequences: number[]): OrderedBatch {
  return { sequences, next: 0, waitingAcks: new Set() };
}

/** Rebuilds the batches of these leases after a restart. One pass over the leases serves all groups of the queue. */
export function restoreBatches(
  store: QueueStore,
  groupedQueue: GroupedQueue,
  slots: readonly number[],
): void {
  const isUntracked = (slot: number): boolean => {
    const group = store.queueOf(slot);
    return group.batch === undefined && group.inFlight > 1 && group.isOrdered;
  };
  if (!slots.some(isUntracked)) return;
  // The leases come by rising sequence.
  for (const slot of groupedQueue.inFlight.values().filter(isUntracked))
    (store.queueOf(slot).batch ??= orderedBatch([])).sequences.push(store.table.sequence(slot));
}

/**
 * Applies acknowledgements to their batches. Returns the slots to remove now: those with no earlier message of their group in flight,
 * including any whose acknowledgement was waiting for these. The others wait, or with `refuse` are left as they were.
 */
export function acknowledgeInOrder(
  store: QueueStore,
  groupedQueue: GroupedQueue,
  { slots, refuse }: { readonly slots: readonly number[]; readonly refuse: boolean },
): number[] {
  const removable: number[] = [];
  const batches = new Set<OrderedBatch>();
  for (const slot of slots) {
    const { batch } = store.queueOf(slot);
    if (batch === undefined) removable.push(slot);
    else {
      batches.add(batch);
      batch.waitingAcks.add(store.table.sequence(slot));
    }
  }
  for (const batch of batches) {
    for (; batch.next < batch.sequences.length; batch.next++) {
      const sequence = batch.sequences[batch.next] as number;
      const slot = groupedQueue.inFlight.get(sequence);
      if (slot === undefined) continue;
      if (!batch.waitingAcks.delete(sequence)) break;
      removable.push(slot);
    }
  }
  if (refuse)
    for (const slot of slots) store.queueOf(slot).batch?.waitingAcks.delete(store.table.sequence(slot));
  return removable;
}

/**
 * Splits leases that were released or have expired. `returned` has the first unacknowledged message of each batch, and the
 * messages that are in no batch. `following` has the later messages of these batches, acknowledged or not, which must be
 * delivered again after them.
 */
export function recallBatches(
  store: QueueStore,
  groupedQueue: GroupedQueue,
  { slots, now }: { readonly slots: readonly number[]; readonly now: number },
): { readonly returned: readonly number[]; readonly following: readonly number[] } {
  const returned: number[] = [];
  const firstOfBatch = new Map<OrderedBatch, number>();
  for (const slot of slots) {
    const { batch } = store.queueOf(slot);
    const sequence = store.table.sequence(slot);
    if (batch === undefined) returned.push(slot);
    else if (batch.waitingAcks.has(sequence)) store.extend(slot, now + WAITING_ACK_LEASE_MS);
    else firstOfBatch.set(batch, Math.min(sequence, firstOfBatch.get(batch) ?? Infinity));
  }
  const following: number[] = [];
  for (const [{ sequences }, first] of firstOfBatch) {
    for (const sequence of sequences.splice(sequences.indexOf(first))) {
      const slot = groupedQueue.inFlight.get(sequence);
      if (slot !== undefined) (sequence === first ? returned : following).push(slot);
    }
  }
  return { returned, following };
}
