import type { BrokerView } from '../../../core/broker-api.ts';
import type { OutgoingMessage } from '../../../core/message.ts';

/** Whether the core has the message's queue. An SQS queue can exist without one, if it is an alias of a deleted queue. */
export function canReach(broker: BrokerView, { channel }: Pick<OutgoingMessage, 'channel'>): boolean {
  const queue = broker.baseOf(channel);
  // A new queue of a cluster takes messages before its partition has stats of it.
  return broker.queueStats(queue) !== undefined || broker.queues(queue).includes(queue);
}
