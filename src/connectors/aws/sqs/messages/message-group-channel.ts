import type { ChannelName } from '../../../../core/channel-name.js';
import { subChannelOf, type QueueLookup } from '../../../../core/sub-channel-names.js';
import { groupChannel } from '../../names.js';

/**
 * Where messages of a group go under a queue's real channel: their sub-channel, which keeps a FIFO queue's order and a
 * standard queue's fairness. The queue of another protocol, behind an alias, has neither: there it is the queue itself.
 */
export function groupPlace(
  broker: QueueLookup,
  queue: ChannelName,
  groupId: string | undefined,
): ChannelName {
  if (groupId === undefined) return queue;
  return subChannelOf(broker, queue, groupChannel(queue, groupId));
}
