import { expect, it } from 'vitest';
import { channelName } from '../../channel-name.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../queue-types.ts';
import { GroupedQueue } from './grouped-queue.ts';
import { Queue } from './queue.ts';
import { MessageTable } from './message-table.ts';

it('forgets groups that were served through their locks, and keeps the order of the others', () => {
  const queue = new GroupedQueue(0, channelName('orders'), DEFAULT_QUEUE_SETTINGS, {
    table: new MessageTable(),
    mintId: 0,
  });
  for (let id = 1; id <= 3000; id++) {
    const group = new Queue(id, channelName(`orders.${id}`), queue);
    group.ready = 1;
    queue.members.add(group);
    queue.enroll(group);
    if (id % 1000 === 1) continue;
    group.ready = 0;
    group.deleted = true;
    queue.members.delete(group);
  }
  expect(queue.ringSize).toBeLessThan(100);
  expect([1, 2, 3, 4].map(() => queue.nextMember()?.id)).toEqual([1, 1001, 2001, undefined]);
  expect(queue.ringSize).toBe(0);
});
