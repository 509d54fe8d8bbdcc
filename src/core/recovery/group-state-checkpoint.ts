import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { ChannelName } from '../channel-name.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { QueueStore } from '../queue/state/queue-store.ts';

/**
 * The part of a checkpoint's description that follows the batch logs, which an old checkpoint may lack. For each
 * durable queue with states, it has the id, and the channel and slot of each state. The table has the rest.
 */
export function writeGroupStates(w: ByteWriter, { groupStates }: QueueStore): void {
  const queues = groupStates.queues().filter(({ settings }) => settings.durable);
  w.varint(queues.length);
  for (const groupedQueue of queues) {
    const states = groupStates.of(groupedQueue);
    w.u32(groupedQueue.base.id);
    w.varint(states.size);
    for (const [group, slot] of states) {
      w.text(group);
      w.varint(slot);
    }
  }
}

export function readGroupStates(r: ByteReader, { groupStates, byId }: QueueStore): void {
  if (r.done) return;
  for (let queues = r.varint(); queues > 0; queues--) {
    const { groupedQueue } = byId.get(r.u32()) as Queue;
    for (let left = r.varint(); left > 0; left--)
      groupStates.adopt(groupedQueue, r.text() as ChannelName, r.varint());
  }
}
