import { isPaused } from '../../../../core/queue-state.ts';
import { type Queue, consumerCount } from '../../model/types.ts';
import type { ChannelHost } from '../host.ts';
import { recount } from '../remote-queue.ts';
import { inParts } from '../../topology/transient.ts';

/**
 * Deletes the auto-delete queues among `left` that have lost their last consumer, and the exclusive queues of `endedConnection`. Call it in the
 * tick in which the consumers ended: a client that reconnects must not be able to declare a queue that is deleted afterwards.
 */
export async function deleteUnused(
  { broker, lifetimes, topology, vhost }: Pick<ChannelHost, 'broker' | 'lifetimes' | 'topology' | 'vhost'>,
  left: readonly Queue[],
  endedConnection?: number,
): Promise<void> {
  const unused = new Set(
    left.filter(
      (queue) =>
        queue.autoDelete &&
        queue.alive &&
        queue.consumers === 0 &&
        !topology.hasRoute(queue) &&
        !isPaused(broker, queue.channel),
    ),
  );
  const exclusive = endedConnection === undefined ? [] : vhost.exclusiveNames.of(endedConnection);
  const where = (queue: Queue): boolean =>
    (unused.has(queue) && consumerCount(queue) === 0) ||
    (queue.exclusiveTo !== undefined && queue.exclusiveTo === endedConnection);
  const names = [...[...unused].map(({ name }) => name), ...exclusive];
  const deletions = Array.from(inParts(names), (part) => lifetimes.deleteUnused(vhost, part, where));
  // A leader that has answered knows that the consumers have ended.
  const channels = left.map(({ channel }) => channel);
  await Promise.all([...deletions, left.length > 0 ? recount(broker, channels) : undefined]);
}
