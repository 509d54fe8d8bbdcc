import type { LeaseToken } from '../../../../core/queue-types.js';
import type { AwsServices } from '../../operation.js';
import type { Queue } from '../queues/queue-registry.js';

/**
 * Whether a requeue must be durable before the response. It may dead-letter the messages to another
 * partition, which can take longer than the client's next request takes to arrive.
 */
export function mayLeavePartition(
  { broker, placement }: AwsServices,
  queue: Queue,
  tokens: readonly LeaseToken[],
): boolean {
  if (placement === undefined) return false;
  const allowed = broker.queueStats(queue.channel)?.settings.deadLetter?.maxReceiveCount;
  return allowed !== undefined && tokens.some(({ attempt }) => attempt >= allowed);
}
