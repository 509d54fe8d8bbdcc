import { EventLog } from '../log/event-log.ts';
import { listedSlots } from '../log/held-copies.ts';
import type { GroupedQueue } from '../queue/state/grouped-queue.ts';
import type { Queue } from '../queue/state/queue.ts';
import { State } from '../queue/state/message-table.ts';
import type { QueueStore } from '../queue/state/queue-store.ts';
import type { RegistryEntry } from '../registry/types.ts';
import type { PartitionState } from './checkpoint.ts';

/*
 * Copies channels between states that are not being served. A copy gets the next id of the target state and
 * is otherwise identical. Bodies keep their positions.
 */

/** The queues of a state, without their message groups. */
export function groupedQueuesOf({ core }: PartitionState): GroupedQueue[] {
  return core.queues.byId.values().flatMap((queue) => (queue.isGroup ? [] : [queue.groupedQueue]));
}

export function copyGroupedQueue(from: PartitionState, groupedQueue: GroupedQueue, to: PartitionState): void {
  const source = from.core.queues;
  const { queues } = to.core;
  const { ids } = to.queues.channels;
  const copy = queues.createQueue(ids.take(), groupedQueue.base.name, groupedQueue.settings).groupedQueue;
  copy.nextSequence = groupedQueue.nextSequence;
  for (const [id, entry] of groupedQueue.dedup) queues.dedupIds.restore(copy, id, entry);
  const members = new Map([[groupedQueue.base.id, copy.base]]);
  for (const { id, name, isGroup } of groupedQueue.members)
    if (isGroup) members.set(id, queues.directory.createGroup(ids.take(), name, copy));
  for (const slot of listedSlots(from.core, groupedQueue))
    copySlot(source, slot, queues, members.get(source.table.queue(slot)) as Queue);
  const { table } = source;
  for (const [group, slot] of source.groupStates.of(groupedQueue)) {
    const state = { at: table.enqueuedAt(slot), position: table.position(slot), length: table.length(slot) };
    queues.groupStates.set(copy, group, state);
  }
}

function copySlot(from: QueueStore, slot: number, to: QueueStore, queue: Queue): void {
  const { table } = from;
  const enqueuedAt = table.enqueuedAt(slot);
  const enqueued = { sequence: table.sequence(slot), enqueuedAt, priority: table.priority(slot) };
  const stored = { length: table.length(slot), bodyBytes: table.bodyBytes(slot) };
  const copy = to.allocate(queue, enqueued, table.position(slot), stored);
  const state = table.state(slot);
  const deadline = from.deadlines.of(slot) ?? 0;
  to.arrivePicked(queue, copy);
  // Lease before copying the receive history, which a lease changes. The other states need it copied first.
  if (state === State.inFlight) to.lease(queue, copy, enqueuedAt, deadline);
  const chunk = to.table.chunk(copy);
  chunk.count[to.table.index(copy)] = table.count(slot);
  chunk.firstReceived[to.table.index(copy)] = table.chunk(slot).firstReceived[table.index(slot)] as number;
  const extras = table.extras.get(slot);
  if (extras !== undefined) to.table.extras.set(copy, { ...extras });
  if (state === State.ready) to.putBack(queue, copy);
  else if (state === State.delayed) to.putDelayed(queue, copy, deadline);
}

export function copyLog(log: EventLog, to: PartitionState): void {
  const copy = to.logs.adopt(new EventLog(to.queues.channels.ids.take(), log.name, log.settings));
  const { index } = log;
  copy.index.startAt(index.first);
  for (let s = index.first; s < index.end; s++) {
    copy.index.push(index.position(s), index.length(s), index.storedAt(s));
    if (log.batches !== undefined) copy.index.setOffsets(s, index.endOffset(s), index.maxTime(s));
    to.core.queues.live.add(index.position(s), index.length(s));
  }
  if (log.batches !== undefined) copy.batches?.restore(log.batches.save());
  copy.bytes = log.bytes;
  copy.committed = log.committed;
  copy.lastStoredAt = log.lastStoredAt;
  for (const [name, sequence] of log.cursors) copy.cursors.set(name, sequence);
}

export function putEntry({ registry }: PartitionState, entry: RegistryEntry): void {
  registry.put(entry, JSON.stringify(entry.value).length);
}

/** Copies all aliases, and the registry entries that `wanted` accepts. */
export function copyNames(
  from: PartitionState,
  to: PartitionState,
  wanted: (entry: RegistryEntry) => boolean = () => true,
): void {
  for (const entry of from.registry.all()) if (wanted(entry)) putEntry(to, entry);
  for (const [alias, channel] of from.queues.channels.aliases) to.queues.channels.aliases.set(alias, channel);
}

/** Copies the counters that prevent reuse: channel ids (in message ids) and deleted queues' sequences. */
export function countOn(from: PartitionState, to: PartitionState): void {
  const { ids } = to.queues.channels;
  ids.next = Math.max(ids.next, from.queues.channels.ids.next);
  const { retired } = to.core.queues.directory;
  for (const [name, next] of from.core.queues.directory.retired)
    retired.set(name, Math.max(next, retired.get(name) ?? 0));
}
