// The native API reaches a queue of any name, so it must refuse the names of other protocols' topics.
import type { ChannelName } from '../../../core/channel-name.ts';
import type { NativeService } from '../service.ts';
import type { QueueMessage } from '../wire/messages.ts';

/** Throws `invalid-argument` if the message's queue or dead-letter queue has a topic's name. */
export function requireQueueNames(
  { requireQueueName }: NativeService,
  { channel, policy }: QueueMessage,
): void {
  requireQueueName(channel as ChannelName);
  if (policy !== undefined && policy.maxReceiveQueue !== '')
    requireQueueName(policy.maxReceiveQueue as ChannelName);
}

/** Whether `requireQueueNames` checks the same names for both. */
export function haveSameQueueNames(first: QueueMessage, second: QueueMessage): boolean {
  return first.channel === second.channel && first.policy?.maxReceiveQueue === second.policy?.maxReceiveQueue;
}

/** Returns the name for a receiver, who would create the queue. One that exists stays readable, whatever its name. */
export function readableQueue(
  { ownBroker, requireQueueName }: NativeService,
  channel: ChannelName,
): ChannelName {
  if (ownBroker.queueStats(channel) === undefined) requireQueueName(channel);
  return channel;
}
