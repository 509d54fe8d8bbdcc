import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../channel-name.ts';
import { LiveExtents } from '../../records/live-extents.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { LAPSED_LEASES_MAX, LapsedLeases } from './lapsed-leases.ts';
import { QueueStore } from '../state/queue-store.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../queue-types.ts';

const OF_EACH = 10_000;

describe('expired leases', () => {
  it('are remembered up to a limit over all queues, the most recent ones', () => {
    const store = new QueueStore(new LiveExtents(1 << 20));
    const lapsed = new LapsedLeases(store);
    /** Messages that go behind all others, each with a number that is higher by as many as there are. */
    const noted = (_: unknown, n: number): GroupedQueue => {
      const queue = store.createQueue(n + 1, `q${String(n)}` as ChannelName, DEFAULT_QUEUE_SETTINGS);
      const slots = Array.from({ length: OF_EACH }, (_each, i) => {
        const enqueued = { sequence: i + 1, enqueuedAt: 0, priority: 0 };
        const slot = store.allocate(queue, enqueued, -1, { length: 0, bodyBytes: 0 });
        store.arrive(queue, slot);
        return slot;
      });
      lapsed.note(queue.groupedQueue, slots, OF_EACH + 1);
      for (const slot of slots) {
        store.pick(queue, slot);
        store.renumber(slot, store.table.sequence(slot) + OF_EACH);
        store.putBack(queue, slot);
      }
      return queue.groupedQueue;
    };
    const count = LAPSED_LEASES_MAX / OF_EACH + 1;
    const groupedQueues = Array.from({ length: count }, noted);
    const token = { channel: 'any' as ChannelName, sequence: 1, attempt: 1 };
    const found = groupedQueues.map((groupedQueue) => lapsed.slotOf(groupedQueue, token) >= 0);
    expect(found).toEqual(groupedQueues.map((_, n) => n > 0));
  });
});
