import type { BrokerView } from '../../../core/broker-api.js';
import type { OutgoingMessage } from '../../../core/message.js';

/** Whether the core has the message's queue. An SQS queue can exist without one, if it is an alias of a deleted queue. */
export function canReach(broker: BrokerView, { channel }: OutgoingMessage): boolean {
  return broker.queueStats(broker.baseOf(channel)) !== undefined;
}
