import type { Queue } from '../../topology/types.js';
import type { ChannelHost } from '../host.js';

/**
 * Deletes the auto-delete queues among `left` that have lost their last consumer, and the exclusive queues of `endedConnection`. Call it in the
 * tick in which the consumers ended: a client that reconnects must not be able to declare a queue that is deleted afterwards.
 */
export function deleteUnused(
  { topology, vhost }: Pick<ChannelHost, 'topology' | 'vhost'>,
  left: readonly Queue[],
  endedConnection?: number,
): Promise<void> {
  const unused = new Set(left.filter((queue) => queue.autoDelete && queue.alive && queue.consumers === 0));
  const exclusive = endedConnection === undefined ? [] : vhost.exclusiveNames.of(endedConnection);
  const where = (queue: Queue): boolean =>
    (unused.has(queue) && queue.consumers === 0) ||
    (queue.exclusiveTo !== undefined && queue.exclusiveTo === endedConnection);
  return topology.deleteQueues(vhost, [...[...unused].map(({ name }) => name), ...exclusive], { where });
}
