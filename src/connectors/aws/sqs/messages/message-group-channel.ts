import type { ChannelName } from '../../../../core/channel-name.ts';
import { groupChannelOf, type QueueLookup } from '../../../../core/group-names.ts';
import { sessionPlace } from '../../../kit/session-groups.ts';
import { groupChannel } from '../../shared/names.ts';

/**
 * The channel of a message group under the queue's resolved channel. It provides FIFO order, or fairness in a
 * standard queue. Another protocol's queue behind an alias has neither, so its own channel is returned, unless it has sessions.
 */
export function groupPlace(
  broker: QueueLookup,
  queue: ChannelName,
  groupId: string | undefined,
): ChannelName {
  if (groupId === undefined) return queue;
  const group = groupChannelOf(broker, queue, groupChannel(queue, groupId));
  return group === queue ? (sessionPlace(broker, queue, groupId) ?? queue) : group;
}
