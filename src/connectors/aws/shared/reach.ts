import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { roomIn } from '../../../core/queue-state.ts';

/** Whether the core has the message's queue. An SQS queue can exist without one, if it is an alias of a deleted queue. */
export function canReach(broker: BrokerView, { channel }: Pick<OutgoingMessage, 'channel'>): boolean {
  const queue = broker.baseOf(channel);
  // A new queue of a cluster takes messages before its partition has stats of it.
  return broker.queueStats(queue) !== undefined || broker.queues(queue).includes(queue);
}

/** Whether the queue is gone or full, as far as this node knows. */
export function wouldRefuse(
  broker: BrokerView,
  copy: { readonly channel: ChannelName; readonly bodyBytes: number },
): boolean {
  const room = roomIn(broker, copy.channel);
  return !canReach(broker, copy) || (room !== undefined && !room.dropsOldest && !room.fits(copy.bodyBytes));
}
